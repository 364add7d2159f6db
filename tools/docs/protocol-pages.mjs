/**
 * The protocol's reference pages, and the same tables as JSON for the authors of clients.
 * Rendered by tools/generate-docs.mjs from the tables in native-free-core.
 */
import { cells, yesNo } from './markdown.mjs'

export function renderErrors({ errorRows, clientActions, clientActionRows, messageRows, errorsOf }) {
  const rows = errorsByCode(errorRows)
  return [
    '# Errors',
    '',
    'An error has a code, a name and a message with the value that is wrong. In JavaScript it is a `StreamBusError`,',
    'and its `remedy` says what to do. Codes below 1000 are those of Apache Kafka, with the same meaning.',
    '',
    '*Retriable* means that the same request can succeed later.',
    '',
    '| Code | Name | Retriable | HTTP | Meaning | What to do |',
    '|---:|---|---|---:|---|---|',
    ...rows.map(([name, row]) =>
      cells([row.code, `\`${name}\``, yesNo(row.retriable), row.http, row.meaning, row.remedy]),
    ),
    '',
    '## What a client does',
    '',
    'This part is for authors of clients; [Writing a client](writing-a-client.md) explains it. Programs that use the',
    'StreamBus client get errors only after it has done all this. The same table as JSON:',
    '[protocol/errors.json](../protocol/errors.json).',
    '',
    '| Action | Meaning |',
    '|---|---|',
    ...Object.entries(clientActions).map(([action, about]) => cells([action, about])),
    '',
    '| Code | Name | Action | Note | Received in |',
    '|---:|---|---|---|---|',
    ...rows.map(([name, row]) => {
      const { action, note = '' } = clientActionRows[name]
      return cells([row.code, `\`${name}\``, action, note, receivedIn(name, messageRows, errorsOf)])
    }),
  ].join('\n')
}

function errorsByCode(errorRows) {
  return Object.entries(errorRows).sort(([, a], [, b]) => a.code - b.code)
}

function sendersOf(error, messageRows, errorsOf) {
  return Object.keys(messageRows).filter((name) => errorsOf(messageRows[name]).includes(error))
}

function receivedIn(error, messageRows, errorsOf) {
  const senders = sendersOf(error, messageRows, errorsOf)
  return senders.length > 8 ? 'most answers' : senders.join(', ')
}

export function renderMessages({ messageRows, structRows, scalarRows, errorsOf, protocolVersion }) {
  return [
    '# Protocol messages',
    '',
    `This page lists every message of protocol version ${protocolVersion}. [protocol.md](protocol.md) explains frames,`,
    'flags and the order of messages. The same tables as JSON are in ' +
      '[protocol/messages.json](../protocol/messages.json),',
    'and [protocol/frames.json](../protocol/frames.json) has an example of each message, as bytes and as fields.',
    '',
    'The fields follow each other in the order of the table, without padding. Integers are big-endian.',
    '',
    '| Type | Encoding |',
    '|---|---|',
    ...Object.entries(scalarRows).map(([name, about]) => cells([`\`${name}\``, about])),
    cells(['`T[]`', 'A u32 with the number of elements, then the elements. `T` is a type or a structure.']),
    '',
    '| Api | Message | Kind | Right | Meaning |',
    '|---:|---|---|---|---|',
    ...Object.entries(messageRows).map(([name, row]) =>
      cells([row.api, `[${name}](#${name.toLowerCase()})`, row.kind, rightOf(row) ?? 'none', row.about]),
    ),
    '',
    'A *request* has an answer. A *oneway* message has none. The broker sends a *push* by itself, with flags 0 and',
    'correlation id 0.',
    '',
    ...Object.entries(messageRows).flatMap(([name, row]) => messageSection(name, row, errorsOf)),
    '## Structures',
    '',
    ...Object.entries(structRows).flatMap(([name, fields]) => [`### ${name}`, '', ...fieldTable(fields), '']),
  ].join('\n')
}

function rightOf({ operation, resource }) {
  return operation === 'none' ? undefined : `${operation} ${resource}`
}

function messageSection(name, row, errorsOf) {
  const errors = errorsOf(row)
    .map((error) => `\`${error}\``)
    .join(', ')
  return [
    `## ${name}`,
    '',
    `Api ${row.api}, ${row.kind}. ${row.about}`,
    '',
    ...fieldTable(row.fields),
    '',
    ...(row.response === undefined ? [] : ['Response:', '', ...fieldTable(row.response), '']),
    ...(errors === '' ? [] : [`Errors: ${errors}.`, '']),
  ]
}

function aboutOf({ about, since }) {
  return since === undefined ? about : `${about} Only on connections with protocol version ${since} or later.`
}

function fieldTable(fields) {
  if (fields.length === 0) return ['No fields.']
  return [
    '| Field | Type | Meaning |',
    '|---|---|---|',
    ...fields.map((f) => cells([`\`${f.name}\``, `\`${f.type}\``, aboutOf(f)])),
  ]
}

export function renderMessagesJson({ messageRows, structRows, scalarRows, errorsOf, protocolVersion }) {
  return jsonFile({
    about:
      'Every message of the protocol streambus.v1. ' +
      'docs/reference/protocol.md explains frames and the order of messages.',
    protocolVersion,
    types: scalarRows,
    structures: structRows,
    messages: Object.entries(messageRows).map(([name, row]) => ({
      name,
      api: row.api,
      kind: row.kind,
      since: row.since,
      right: rightOf(row) ?? null,
      about: row.about,
      fields: row.fields,
      response: row.response ?? null,
      errors: errorsOf(row),
    })),
  })
}

export function renderErrorsJson(tables) {
  const { errorRows, clientActions, clientActionRows, closeCodeRows, messageRows, errorsOf } = tables
  return jsonFile({
    about:
      'Every error of StreamBus and what a client does about it. ' +
      'docs/reference/writing-a-client.md explains the actions.',
    actions: clientActions,
    errors: errorsByCode(errorRows).map(([name, row]) => {
      const { action, note = '' } = clientActionRows[name]
      const { code, retriable, meaning } = row
      return { code, name, retriable, action, note, meaning, receivedIn: sendersOf(name, messageRows, errorsOf) }
    }),
    closeCodes: closeCodeRows,
  })
}

/** A value stays on one line if it fits, as in hand-written JSON: a change then shows as one line. */
export function jsonFile(value) {
  return `${lines(value, '')}\n`
}

function lines(value, indent) {
  const text = JSON.stringify(value)
  const isNested = typeof value === 'object' && Object.values(value ?? {}).some((part) => typeof part === 'object')
  if (!isNested || indent.length + text.length <= 118) return text
  const inner = `${indent}  `
  if (Array.isArray(value)) return `[\n${value.map((part) => inner + lines(part, inner)).join(',\n')}\n${indent}]`
  const parts = Object.entries(value).map(([key, part]) => `${inner}${JSON.stringify(key)}: ${lines(part, inner)}`)
  return `{\n${parts.join(',\n')}\n${indent}}`
}
