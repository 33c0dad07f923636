// The parts of Node.js that analytics.mjs uses. Not every package of Node.js includes its types.
interface Readable { readable: boolean }
interface CpuUsage { user: number; system: number }

declare const process: {
  argv: string[];
  env: Record<string, string | undefined>;
  exitCode?: number;
  cpuUsage(since?: CpuUsage): CpuUsage;
  exit(code: number): never;
};

declare module 'node:child_process' {
  function spawn(command: string, args: string[], options: { stdio: ['pipe', 'pipe', 'inherit'] }):
    { stdin: { write(text: string): boolean; end(): void }; stdout: Readable };
}
declare module 'node:fs' {
  function existsSync(path: string): boolean;
  function readFileSync(path: string, encoding: 'utf8'): string;
  function readdirSync(path: string): string[];
}
declare module 'node:module' {
  function createRequire(path: string): (name: string) => any;
}
declare module 'node:os' {
  function availableParallelism(): number;
}
declare module 'node:path' {
  function join(...paths: string[]): string;
  function parse(path: string): { name: string };
  function resolve(...paths: string[]): string;
}
declare module 'node:readline' {
  function createInterface(options: { input: Readable }): AsyncIterable<string>;
}
declare module 'node:util' {
  function parseArgs<Name extends string>(config: {
    allowPositionals: boolean;
    options: Record<Name, { type: 'string' }>;
  }): { values: Partial<Record<Name, string>>; positionals: string[] };
}
