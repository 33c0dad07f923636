// Completes keywords, tables and columns in the SQL editor. The names of the tables are loaded on
// first use, and columns only for the tables that the text mentions.
import type { Editor, Hint, Hints } from "codemirror";
import { query } from "../base/api";
import { KEYWORDS } from "../ui/sql_text";

const SUGGESTIONS_MAX = 50;
const MENTIONED_TABLES_MAX = 16;
const NAME = String.raw`"(?:[^"]|"")+"|[\p{L}\p{N}_$]+`;
const AT_CURSOR = new RegExp(String.raw`(?:(${NAME})\.)?("?[\p{L}\p{N}_$]*)$`, "u");
const CONTEXT_LENGTH = 200;

/** The names are quoted where SQL needs it. */
interface Relation {
  oid: number;
  schema: string;
  name: string;
}

function fold(name: string): string {
  return name.startsWith('"') ? name.slice(1, -1) : name.toLowerCase();
}

export class Completer {
  private relations?: Promise<Relation[]>;
  private readonly columns = new Map<number, Promise<{ name: string }[]>>();

  constructor(
    private readonly database: string,
    private readonly signal: AbortSignal,
  ) {}

  /** With `isOnlyOffering`, no entry looks selected. */
  async suggest(editor: Editor, isOnlyOffering: boolean): Promise<Hints> {
    const to = editor.getCursor();
    const before = editor.getLine(to.line).slice(0, to.ch).slice(-CONTEXT_LENGTH);
    const [, qualifier, word = ""] = AT_CURSOR.exec(before) ?? [];
    const words = (editor.getValue().match(new RegExp(NAME, "gu")) ?? [])
      .map(fold)
      .filter((name) => name !== "as");
    const candidates = await (qualifier
      ? this.membersOf(fold(qualifier), words)
      : this.unqualified(words));
    const plain = (name: string): string => name.replace(/^"/, "").toLowerCase();
    const matches = candidates.filter(({ text }) => plain(text).startsWith(plain(word)));
    // After a complete word, Enter must start a new line and not pick a longer word.
    const isComplete = matches.some(({ text }) => text.toLowerCase() === word.toLowerCase());
    const list = isComplete ? [] : [...new Map(matches.map((hint) => [hint.text, hint])).values()];
    if (isOnlyOffering && list[0]) list[0].className = `${list[0].className ?? ""} offered`;
    return {
      list: list.slice(0, SUGGESTIONS_MAX),
      from: { line: to.line, ch: to.ch - word.length },
      to,
    };
  }

  private async unqualified(words: string[]): Promise<Hint[]> {
    const relations = await this.loadRelations();
    const isOnPath = ({ schema }: Relation): boolean =>
      schema === "public" || schema === "pg_catalog";
    return [
      ...(await this.columnsOf(words)),
      ...KEYWORDS.map((keyword) => ({ text: keyword.toUpperCase() })),
      ...relations.map((relation) =>
        isOnPath(relation)
          ? { text: relation.name, className: "hint-table" }
          : { text: relation.schema, className: "hint-schema" },
      ),
    ];
  }

  /** The qualifier is a schema, a table, or an alias, which follows the name of its table. */
  private async membersOf(qualifier: string, words: string[]): Promise<Hint[]> {
    const inSchema = (await this.loadRelations()).filter(
      ({ schema }) => fold(schema) === qualifier,
    );
    const aliased = words.filter((_, index) => words[index + 1] === qualifier);
    return [
      ...(await this.columnsOf([qualifier, ...aliased])),
      ...inSchema.map(({ name }) => ({ text: name, className: "hint-table" })),
    ];
  }

  private async columnsOf(tableNames: string[]): Promise<Hint[]> {
    const names = new Set(tableNames);
    const tables = (await this.loadRelations()).filter(({ name }) => names.has(fold(name)));
    const columns = await Promise.all(
      tables.slice(0, MENTIONED_TABLES_MAX).map(({ oid }) => this.loadColumns(oid)),
    );
    return columns.flat().map(({ name }) => ({ text: name, className: "hint-column" }));
  }

  private loadRelations(): Promise<Relation[]> {
    this.relations ??= this.load(
      `SELECT c.oid, quote_ident(nspname) AS schema, quote_ident(relname) AS name
       FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
       WHERE relkind IN ('r', 'p', 'v', 'm', 'f') ORDER BY nspname <> 'public', relname`,
    );
    return this.relations;
  }

  private loadColumns(oid: number): Promise<{ name: string }[]> {
    const columns =
      this.columns.get(oid) ??
      this.load<{ name: string }>(
        `SELECT quote_ident(attname) AS name FROM pg_attribute
       WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum`,
        [oid],
      );
    this.columns.set(oid, columns);
    return columns;
  }

  /** A failure must not interrupt typing. Running a statement reports the same cause. */
  private load<Row>(sql: string, params?: number[]): Promise<Row[]> {
    return query<Row>(sql, { params, database: this.database, signal: this.signal }).catch(
      () => [],
    );
  }
}
