/** The reference page of the HTTP API, from the table of routes. */
import { cells } from './markdown.mjs'

const code = (text) => `\`${text}\``
const titleOf = ({ method, path }) => `${method} ${path.replace('*', '')}`
const linkTo = (route) =>
  `[${code(titleOf(route))}](#${titleOf(route)
    .toLowerCase()
    .replace(/[^\w ]/g, '')
    .replace(' ', '-')})`

export function renderHttpReference(tables) {
  const { routeTable } = tables
  const sections = [...new Set(routeTable.map(({ section }) => section))]
  const firstUses = new Map()
  return [
    '# HTTP reference',
    '[HTTP](../using/http.md) explains the API with examples. Every broker serves this reference as OpenAPI 3.1 at\n' +
      '`/v1/openapi.json`. Besides the [errors](errors.md) listed here, any request may fail for a wrong field\n' +
      '(400), its token (401), its rights or origin (403), a limit (429, 503), or a shutdown (503).',
    ...table(
      ['Route', 'Purpose'],
      routeTable.map((route) => [linkTo(route), route.summary]),
    ),
    ...sections.flatMap((section) => [
      `## ${section}`,
      ...routeTable.filter((route) => route.section === section).flatMap((route) => blocksOf(route, tables, firstUses)),
    ]),
  ].join('\n\n')
}

function blocksOf(route, { rightSentenceOf, errorTable }, firstUses) {
  const { summary, description, query, headers, body, answers, errors } = route
  // Long tables are printed once.
  const once = (what, blocks) => {
    const text = blocks.join()
    if (firstUses.has(text)) return [`${what}: as for ${linkTo(firstUses.get(text))}.`]
    if (text.length > 500) firstUses.set(text, route)
    return blocks
  }
  return [
    `### ${titleOf(route)}`,
    [summary.replace(/\.?$/, '.'), description, rightSentenceOf(route)].filter(Boolean).join(' '),
    ...once('Query', table(['Query', 'Type', 'Meaning'], fieldRows({ properties: query }))),
    ...once('Headers', headerTable(headers)),
    ...(body === undefined ? [] : messageBlocks('Body', body)),
    ...once(
      'Answers',
      Object.entries(answers).flatMap(([status, answer]) => messageBlocks(status, answer)),
    ),
    ...(errors.length === 0
      ? []
      : [`Errors: ${errors.map((name) => `${code(name)} (${errorTable[name].http})`).join(', ')}.`]),
  ]
}

function messageBlocks(label, { description, content, headers }) {
  const schema = content?.['application/json'] ?? {}
  const fields = table(['Field', 'Type', 'Meaning'], fieldRows(schema.anyOf?.[0] ?? schema))
  return [`**${label}:** ${description}`, ...fields, ...headerTable(headers)]
}

function headerTable(headers = {}) {
  return table(
    ['Header', 'Meaning'],
    Object.entries(headers).map(([name, about]) => [code(name), about]),
  )
}

function fieldRows({ properties = {} }, prefix = '') {
  return Object.entries(properties).flatMap(([name, field]) => {
    const byDefault = field.default === undefined || field.default === '' ? '' : ` Default: ${code(field.default)}.`
    const row = [code(prefix + name), typeOf(field), `${field.description ?? ''}${byDefault}`]
    return [row, ...fieldRows(field.items ?? {}, `${prefix}${name}[].`)]
  })
}

function typeOf(field) {
  if (field.enum !== undefined) return field.enum.map(code).join(', ')
  if (field.maximum !== undefined) return `${field.minimum ?? 0} to ${field.maximum}`
  return field.anyOf?.map(typeOf).join(' or ') ?? field.type ?? 'any'
}

function table(heads, rows) {
  return rows.length === 0 ? [] : [[cells(heads), `|${'---|'.repeat(heads.length)}`, ...rows.map(cells)].join('\n')]
}
