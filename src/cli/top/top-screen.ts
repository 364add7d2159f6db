/**
 * The screen of `top`: what it shows, and how keys change that.
 * Runs on: main. Touches: nothing.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Colours } from '#src/terminal/colours.js'
import { Line } from '#src/terminal/line.js'
import type { LiveView } from '#src/terminal/live-view.js'
import { countText, uptimeText } from '#core/base/text/quantities.js'
import { fit, printable } from '#src/terminal/text-width.js'
import type { TerminalSize } from '#src/terminal/terminal.js'
import { accountLines, notableAccounts } from './account-lines.js'
import { clusterLines } from './cluster-lines.js'
import type { TopView } from './poller.js'
import {
  brokerLines,
  columnsFor,
  groupLines,
  helpLines,
  type RenderOptions,
  shardLines,
  type Sort,
  sorts,
  sortTopics,
  topicHead,
  topicLine,
  trafficLines,
} from './top-lines.js'

export interface ScreenOptions {
  /** It changes when the client moves to another broker. */
  readonly server: string
  readonly colours: Colours
  readonly withBlocks: boolean
}

/** Shards may take this share of the screen, and at least two lines. */
const shardShare = 0.25
/** In a cluster, this broker's threads and shards are shown only if this many rows remain for groups and topics. */
const minRowsBelow = 8

const ageColumns = 20

export class TopScreen implements LiveView {
  private readonly options: ScreenOptions
  private latest: TopView | undefined
  private shown: TopView | undefined
  private trouble: string | undefined
  private isPaused = false
  private isHelp = false
  private showsAccounts = false
  private sort: Sort = 'records/s'
  private isReversed = false
  private firstTopic = 0
  private pageRows = 1
  // Caches the lines between the first and the last, which change only with responses and keys.
  private body: string[] | undefined
  private keys = ''
  private first = ''
  private uptime = ''
  private bodySize: TerminalSize | undefined

  constructor(options: ScreenOptions) {
    this.options = options
  }

  show(view: TopView): void {
    this.latest = view
    this.trouble = undefined
    if (!this.isPaused) this.shown = view
    this.body = undefined
  }

  /** Shows an error that may be temporary. */
  showError(error: StreamBusError): void {
    this.trouble = printable(error.message)
    this.body = undefined
  }

  key(name: string): 'end' | undefined {
    this.body = undefined
    if (this.isHelp) {
      this.isHelp = false
      return undefined
    }
    switch (name) {
      case 'q':
      case 'Q':
        return 'end'
      case 'p':
      case 'space':
        this.isPaused = !this.isPaused
        this.shown = this.latest
        return undefined
      case 's':
        this.sort = sorts[(sorts.indexOf(this.sort) + 1) % sorts.length]!
        return undefined
      case 'r':
        this.isReversed = !this.isReversed
        return undefined
      case 'u':
        this.showsAccounts = !this.showsAccounts
        return undefined
      case '?':
      case 'h':
        this.isHelp = true
        return undefined
      default:
        this.scroll(name)
        return undefined
    }
  }

  private scroll(key: string): void {
    const steps: Record<string, number> = {
      up: -1,
      down: 1,
      'page-up': -this.pageRows,
      'page-down': this.pageRows,
    }
    this.firstTopic += steps[key] ?? 0
  }

  draw(size: TerminalSize): readonly string[] {
    if (this.body === undefined || size.rows !== this.bodySize?.rows || size.columns !== this.bodySize.columns) {
      this.body = this.drawBody(size)
      this.bodySize = size
      this.uptime = ''
      this.keys = this.keysLine(size.columns)
    }
    const nowMs = performance.now()
    const age = size.columns > 2 * ageColumns ? this.ageText(nowMs) : ''
    return [this.firstLine(size.columns, nowMs), ...this.body, this.keys + age]
  }

  private firstLine(columns: number, nowMs: number): string {
    const { shown } = this
    const uptime = shown === undefined ? '-' : this.uptimeOf(shown, nowMs)
    if (uptime === this.uptime) return this.first
    const { bold, dim } = this.options.colours
    const line = new Line(columns).add('StreamBus', bold)
    if (shown !== undefined) line.add(` ${shown.broker.status.version}`, bold)
    line.add(` at ${printable(this.options.server)}`)
    if (shown !== undefined) {
      const { brokerId, frontEnd, node } = shown.broker.status
      line.add(`  broker ${brokerId}, ${frontEnd}, Node.js ${node}`, dim).end(uptime)
    }
    this.uptime = uptime
    this.first = line.toString()
    return this.first
  }

  private uptimeOf({ broker, receivedMs }: TopView, nowMs: number): string {
    return `up ${uptimeText(broker.status.uptimeMs + (this.isPaused ? 0 : nowMs - receivedMs))}`
  }

  /** The last line, without the age at its right end. */
  private keysLine(columns: number): string {
    const { colours } = this.options
    const line = new Line(Math.max(0, columns - ageColumns))
    const key = (name: string, words: string) => line.add(name, colours.bold).add(` ${words}   `, colours.dim)
    key('q', 'quit')
    key('p', this.isPaused ? 'go on' : 'pause')
    key('s', `sort: ${this.sort}${this.isReversed ? ', reversed' : ''}`)
    key('?', 'help')
    if (notableAccounts(this.shown?.broker.status.accounts ?? []).length > 0) key('u', 'users')
    return line.to(columns - ageColumns).toString()
  }

  private ageText(nowMs: number): string {
    if (this.latest === undefined) return ''
    const age = ((nowMs - this.latest.receivedMs) / 1000).toFixed(1)
    return this.options.colours.dim(fit(`answer ${age} s old`, ageColumns, 'right'))
  }

  private drawBody({ rows, columns }: TerminalSize): string[] {
    const { colours, withBlocks } = this.options
    const renderOptions: RenderOptions = { columns, colours, withBlocks, withCurves: true }
    const lines = [this.banner(renderOptions)]
    const bodyRows = Math.max(0, rows - 2)
    if (this.isHelp) lines.push(...helpLines(renderOptions))
    else if (this.shown !== undefined) this.addView(lines, this.shown, bodyRows, renderOptions)
    while (lines.length < bodyRows) lines.push('')
    return lines.slice(0, bodyRows)
  }

  private banner({ columns, colours }: RenderOptions): string {
    const line = new Line(columns)
    if (this.trouble !== undefined) line.add(this.trouble, colours.red)
    else if (this.isPaused) line.add('paused: p goes on', colours.yellow)
    else if (this.shown === undefined) line.add('waiting for the first answer ...', colours.dim)
    return line.toString()
  }

  private addView(lines: string[], view: TopView, bodyRows: number, renderOptions: RenderOptions): void {
    const { broker, cluster, topics } = view
    const { accounts } = broker.status
    if (this.showsAccounts && accounts.length > 0) return void lines.push(...accountLines(accounts, renderOptions))
    const share = Math.floor(bodyRows * shardShare)
    const own = ownLines(view, Math.max(2, share), renderOptions)
    if (cluster === undefined) lines.push(...trafficLines(broker, renderOptions), '', ...own)
    else {
      const rowLimits = { maxProblems: Math.max(2, share - 3), maxBrokers: Math.max(3, share) }
      lines.push(...clusterLines(cluster, broker, rowLimits, renderOptions), '')
      if (bodyRows - lines.length - own.length >= minRowsBelow) lines.push(...own)
    }
    lines.push(...groupLines(view, renderOptions))
    const accountRows = Math.max(0, Math.min(share, bodyRows - lines.length - minRowsBelow + 2))
    lines.push(...accountLines(notableAccounts(accounts).slice(0, accountRows), renderOptions))
    lines.push(topicHead(this.sort, renderOptions))
    const left = Math.max(0, bodyRows - lines.length)
    lines.push(...this.topicRows(topics, broker.status.topics, left, renderOptions))
  }

  private topicRows(
    topics: TopView['topics'],
    topicCount: number,
    left: number,
    renderOptions: RenderOptions,
  ): string[] {
    if (topics.length === 0) {
      return [
        new Line(renderOptions.columns)
          .add(topicCount > 0 ? 'asking ...' : 'none yet', renderOptions.colours.dim)
          .toString(),
      ]
    }
    const sorted = sortTopics(topics, this.sort, this.isReversed)
    const isCut = sorted.length > left
    this.pageRows = Math.max(1, left - (isCut ? 1 : 0))
    this.firstTopic = Math.max(0, Math.min(this.firstTopic, sorted.length - this.pageRows))
    const end = this.firstTopic + this.pageRows
    const rows = sorted.slice(this.firstTopic, end).map((topic) => topicLine(topic, renderOptions))
    if (!isCut) return rows
    const range = `topics ${this.firstTopic + 1} to ${Math.min(end, sorted.length)} of ${countText(sorted.length)}`
    return [...rows, new Line(renderOptions.columns).add(range, renderOptions.colours.dim).toString()]
  }
}

/** The threads and shards of the broker that is polled. */
function ownLines({ broker, cluster }: TopView, maxShards: number, renderOptions: RenderOptions): string[] {
  const head = cluster === undefined ? [] : [renderOptions.colours.bold(`broker ${broker.status.brokerId}`)]
  return [
    ...head,
    ...brokerLines(broker, renderOptions),
    '',
    ...shardLines(broker.shards, maxShards, renderOptions),
    '',
  ]
}

/** One table with everything, for `--once` and when there is no terminal. */
export function wholeTable(view: TopView, server: string, given: Omit<RenderOptions, 'withCurves'>): string[] {
  const { broker, cluster, topics } = view
  const renderOptions: RenderOptions = {
    ...given,
    columns: Math.max(given.columns, columnsFor(topics)),
    withCurves: false,
  }
  const { version, brokerId, frontEnd, node, uptimeMs } = broker.status
  const first = new Line(renderOptions.columns)
    .add(`StreamBus ${version}`, renderOptions.colours.bold)
    .add(` at ${printable(server)}`)
    .add(`  broker ${brokerId}, ${frontEnd}, Node.js ${node}`, renderOptions.colours.dim)
    .end(`up ${uptimeText(uptimeMs)}`)
  const rowLimits = { maxProblems: Number.POSITIVE_INFINITY, maxBrokers: Number.POSITIVE_INFINITY }
  const totals =
    cluster === undefined
      ? trafficLines(broker, renderOptions)
      : clusterLines(cluster, broker, rowLimits, renderOptions)
  const lines = [first.toString(), '', ...totals, '', ...ownLines(view, broker.shards.length, renderOptions)]
  lines.push(...accountLines(notableAccounts(broker.status.accounts), renderOptions))
  lines.push(...groupLines(view, renderOptions), topicHead('records/s', renderOptions))
  const rows = sortTopics(topics, 'records/s', false).map((topic) => topicLine(topic, renderOptions))
  return [...lines, ...(rows.length === 0 ? ['none yet'] : rows)].map((line) => line.trimEnd())
}
