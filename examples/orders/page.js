/**
 * Draws the flow's state, which holds the totals and the open windows, and its output, which holds the closed ones.
 */
import { server } from '/settings.js'
import { connect } from '/streambus.js'

const windowMs = 5000
const windowCount = 12
const euros = new Intl.NumberFormat('en', { style: 'currency', currency: 'EUR' })
const status = document.querySelector('[role=status]')
const live = 'Live from the table "orders" in PostgreSQL.'

const client = await connect({
  server,
  waitForBroker: true,
  onStateChange: (_, error) => (status.textContent = error ? 'The broker is gone. These figures are old.' : live),
})
const totals = await client.topic('sales.total').liveMap()
// Both have the keys COUNTRY/START.
const open = await client.topic('sales.window').liveMap()
const closed = new Map()

/** @type {(tag: string, properties: object, ...children: (Node | string)[]) => HTMLElement} */
function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties)
  made.append(...children)
  return made
}

/** @type {(key: string, maxCents: number) => HTMLElement} */
function bar(key, maxCents) {
  const cents = closed.get(key) ?? open.get(key) ?? 0
  return element('div', {
    className: `${closed.has(key) ? 'closed' : 'open'} ${cents < 0 ? 'negative' : ''}`,
    title: euros.format(cents / 100),
    style: `height: ${(100 * Math.abs(cents)) / maxCents}%`,
  })
}

/** @type {() => void} */
function draw() {
  const first = Math.floor(Date.now() / windowMs) - windowCount + 1
  const starts = Array.from({ length: windowCount }, (_, index) => (first + index) * windowMs)
  for (const key of closed.keys()) if (Number(key.split('/').at(-1)) < starts[0]) closed.delete(key)
  const maxCents = Math.max(1, ...[...closed.values(), ...open.values()].map(Math.abs))
  const rows = [...totals.keys()].sort(new Intl.Collator().compare).map((country) => {
    const bars = element('div', { className: 'bars' }, ...starts.map((start) => bar(`${country}/${start}`, maxCents)))
    const total = euros.format(totals.get(country) / 100)
    return element(
      'tr',
      {},
      element('th', { scope: 'row' }, country),
      element('td', {}, bars),
      element('td', {}, total),
    )
  })
  const body = element('tbody', {}, ...rows)
  if (!body.isEqualNode(document.querySelector('tbody'))) document.querySelector('tbody').replaceWith(body)
}

status.textContent = live
setInterval(draw, 200)
for await (const { key, value: result } of client.topic('revenue').consumer({ from: '-1m' })) {
  closed.set(`${key}/${result.startMs}`, result.value)
}
