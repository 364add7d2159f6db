/**
 * Recognises the format of a file of ACLs by its content, and splits it into entries.
 * Runs on: main. Touches: nothing.
 */
import { isMap, isNode, isSeq, LineCounter, parseDocument } from 'yaml'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { findLookalikeSpace } from '#src/broker/config/config-text.js'
import { CsvRows } from '../records/csv-rows.js'
import { fieldsOf, type GivenFields } from './acl-entry.js'

/** An entry, or why a part of the file isn't one. Lines count from 1; with 0, the problem names it. */
export type AclEntry = { readonly line: number } & ({ readonly fields: GivenFields } | { readonly problem: string })

interface Line {
  readonly line: number
  readonly text: string
}

const formats = 'JSON or YAML with a list "acls", CSV with a header, or the output of kafka-acls --list or rpk acl list'

export async function aclEntriesOf(text: string): Promise<AclEntry[]> {
  const lines = text
    .split('\n')
    .map((whole, index) => ({ line: index + 1, text: whole.trim() }))
    .filter((line) => line.text !== '' && !line.text.startsWith('#'))
  if (lines.length === 0) return [{ line: 1, problem: `the file is empty; expected ${formats}` }]
  const foreign = lines.find((line) => /^(\/\/|```)/.test(line.text))
  if (foreign !== undefined) return [{ line: foreign.line, problem: 'delete this line; only # begins a comment' }]
  if (lines.some((line) => /^(Current )?ACLs for /.test(line.text))) return kafkaEntries(lines)
  if (/^([[{]|-(\s|--|$)|"?\w+"?:(\s|$))/.test(lines[0]!.text)) return documentEntries(text)
  const lineWith = (...words: RegExp[]): number => lines.findIndex((line) => words.every((one) => one.test(line.text)))
  const exact = lineWith(/principal/i, /operation/i)
  // A header with a misspelt column gets an error that names the column.
  const start = exact >= 0 ? exact : lineWith(/principal|operation/i, /resource/i, /[,;\t]/)
  const header = lines[start]
  if (header === undefined) return [{ line: lines[0]!.line, problem: `expected ${formats}` }]
  // A title may precede the header. So may ACLs, after a spreadsheet has sorted its rows.
  const stray = lines.slice(0, start).find((line) => /\b(user:|group:|allow\b|deny\b)/i.test(line.text))
  if (stray !== undefined) return [{ line: stray.line, problem: 'this ACL is above the header; move it below' }]
  if (/^PRINCIPAL +HOST /.test(header.text)) return rpkEntries(lines.slice(start))
  if (!/^PRINCIPAL +PERMISSION /.test(header.text)) return csvEntries(text, header.line)
  return [{ line: header.line, problem: 'this table may have shortened names; use the output of acl list --json' }]
}

/** The keys of `acl list --json`, of `rpk acl list --format json` and of `GET /v1/acls`. */
const listKeys = ['acls', 'matches', 'items']

function documentEntries(text: string): AclEntry[] {
  const counter = new LineCounter()
  const document = parseDocument(text, { lineCounter: counter, prettyErrors: false })
  const lineAt = (position = 0): number => counter.linePos(position).line
  const [error] = document.errors
  if (error !== undefined) {
    const { position, message } = findLookalikeSpace(text) ?? { position: error.pos[0], message: error.message }
    const problem = error.code === 'MULTIPLE_DOCS' ? 'a second document begins here; join the lists' : message
    return [{ line: lineAt(position), problem: `invalid JSON or YAML: ${problem}` }]
  }
  const lists = listKeys.filter((key) => document.has(key)).map((key) => document.get(key, true))
  const list = lists.length === 1 ? lists[0] : document.contents
  if (!isSeq(list)) return [{ line: 1, problem: `found no single list of ACLs; expected ${formats}` }]
  if (document.get('next')) return [{ line: 1, problem: 'this is only one page of the ACLs; use acl list --json' }]
  return list.items.map((item) => {
    const line = lineAt(isNode(item) ? item.range?.[0] : undefined)
    if (!isMap(item)) return { line, problem: 'expected an ACL with principal, operation, resource and name' }
    return entryAt(line, () => {
      const values: Record<string, unknown> = item.toJS(document)
      return zip(fieldsOf(Object.keys(values)), Object.values(values))
    })
  })
}

const kafkaResource =
  /^Current ACLs for resource `ResourcePattern\(resourceType=(\w+), name=(.*), patternType=(\w+)\)`:$/
const kafkaRule = /^\(principal=(.*), host=([^,]*), operation=(\w+), permissionType=(\w+)\)$/
const kafkaFields = ['resource', 'name', 'pattern', 'principal', 'host', 'operation', 'permission']

function kafkaEntries(lines: readonly Line[]): AclEntry[] {
  const entries: AclEntry[] = []
  let scope: string[] | undefined
  for (const { line, text } of lines) {
    const resource = kafkaResource.exec(text)?.slice(1)
    scope = resource ?? scope
    if (resource !== undefined || text.startsWith('ACLs for principal `')) continue
    const rule = kafkaRule.exec(text)?.slice(1)
    if (rule !== undefined && scope !== undefined) entries.push({ line, fields: zip(kafkaFields, [...scope, ...rule]) })
    else entries.push({ line, problem: 'expected a resource or one of its ACLs, as kafka-acls --list prints them' })
  }
  return entries
}

function rpkEntries(lines: readonly Line[]): AclEntry[] {
  const rows = lines.map(({ line, text }) => ({ line, cells: text.split(/ {2,}/) }))
  // The last column is empty unless something has failed.
  if (rows[0]!.cells.at(-1) === 'ERROR') rows[0]!.cells.pop()
  return tableEntries(rows)
}

async function csvEntries(text: string, headerLine: number): Promise<AclEntry[]> {
  // Comments become empty lines, so that their quotes don't count and the rows keep their numbers.
  const bytes = Buffer.from(text.replace(/^#(\s.*)?$/gm, ''))
  const declared = /^"?sep=(.)/i.exec(text)?.[1]
  try {
    const rows = [...(await new CsvRows({ skipLines: headerLine - 1, separator: declared }).read(bytes, true))]
    const decode = (cell: string): string => Buffer.from(cell, 'latin1').toString().trim()
    return tableEntries(rows.map(({ line, cells }) => ({ line, cells: cells.map(decode) })))
  } catch (error) {
    if (!StreamBusError.is(error)) throw error
    return [{ line: 0, problem: error.message }]
  }
}

function tableEntries(rows: readonly { readonly line: number; readonly cells: readonly string[] }[]): AclEntry[] {
  const [header, ...body] = rows.filter(({ cells }) => cells.some((cell) => cell !== ''))
  // Spreadsheets save empty columns, too.
  const isUsed = (_: string, index: number): boolean =>
    header!.cells[index] !== '' || body.some((row) => row.cells[index])
  const used = header!.cells.map(isUsed)
  const names = header!.cells.filter((_, index) => used[index])
  const checked = entryAt(header!.line, () => zip(fieldsOf(names), names))
  if ('problem' in checked) return [checked]
  const fields = Object.keys(checked.fields)
  return body.map(({ line, cells }) => {
    const values = cells.filter((cell, index) => used[index] ?? cell !== '')
    if (values.length === fields.length) return { line, fields: zip(fields, values) }
    return { line, problem: `the header has ${fields.length} columns, but this row has ${values.length}` }
  })
}

function zip(fields: readonly string[], values: readonly unknown[]): GivenFields {
  return Object.fromEntries(fields.map((field, index) => [field, values[index]]))
}

function entryAt(line: number, read: () => GivenFields): AclEntry {
  try {
    return { line, fields: read() }
  } catch (error) {
    // The YAML library throws a ReferenceError for an alias without an anchor, and for too many aliases.
    if (!StreamBusError.is(error) && !(error instanceof ReferenceError)) throw error
    return { line, problem: error.message }
  }
}
