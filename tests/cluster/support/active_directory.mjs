// Imitates how Active Directory binds and searches, on a loopback port. It accepts NAME@DOMAIN and
// DOMAIN\NAME in a bind, but only a DN in a search. OTHER\ada is a namesake in a trusted domain.
import { createServer } from "node:net";

const DOMAIN = "DC=corp,DC=test";
const ADA = `CN=Ada,${DOMAIN}`;
const GROUP = `CN=Analysts,${DOMAIN}`;
const PASSWORDS = new Map([
  [ADA, "secret"],
  ["ada@corp.test", "secret"],
  ["CORP\\ada", "secret"],
  ["OTHER\\ada", "other"],
]);

function encode(tag, ...parts) {
  const body = Buffer.concat(parts.map((part) => Buffer.from(part)));
  return Buffer.concat([Buffer.from([tag, 0x82, body.length >> 8, body.length & 255]), body]);
}

function decode(data) {
  const items = [];
  for (let at = 0; at < data.length; ) {
    const extra = data[at + 1] & 0x80 ? data[at + 1] & 0x7f : 0;
    const start = at + 2 + extra;
    const end = start + (extra ? data.readUIntBE(at + 2, extra) : data[at + 1]);
    items.push({ tag: data[at], body: data.subarray(start, end) });
    at = end;
  }
  return items;
}

const result = (tag, code) => encode(tag, encode(10, [code]), encode(4), encode(4));
const entry = (dn, name = "cn", value = "") =>
  encode(0x64, encode(4, dn), encode(0x30, encode(0x30, encode(4, name), encode(0x31, encode(4, value)))));

function search(base, filter, attributes) {
  if (!base) return [entry("", "defaultNamingContext", DOMAIN)];
  if (attributes.includes("msDS-PrincipalName")) return [entry(ADA, "msDS-PrincipalName", "CORP\\ada")];
  if (base === ADA) return [entry(ADA, "memberOf", GROUP)];
  if (filter.includes("member") && filter.endsWith(ADA)) return [entry(GROUP)];
  return filter.includes("sAMAccountName") && filter.endsWith("ada") ? [entry(ADA)] : [];
}

function answer({ tag, body }) {
  const fields = decode(body).map((field) => field.body.toString());
  if (tag === 0x60) return [result(0x61, PASSWORDS.get(fields[1]) === fields[2] ? 0 : 49)];
  if (tag !== 0x63) return [];
  if (fields[0] && !fields[0].includes("=")) return [result(0x65, 34)];
  return [...search(fields[0], fields[6], fields[7]), result(0x65, 0)];
}

// The client waits for each answer, and writes each request at once.
createServer((peer) => {
  peer.on("error", () => peer.destroy());
  peer.on("data", (data) => {
    const [id, request] = decode(decode(data)[0].body);
    for (const part of answer(request)) peer.write(encode(0x30, encode(2, id.body), part));
  });
}).listen(Number(process.argv[2]), "127.0.0.1", () => console.log("ready"));
