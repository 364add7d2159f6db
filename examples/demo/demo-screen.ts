/**
 * The screen of the demo, and its lines where there is no terminal.
 */
import type { Colours } from '../../src/terminal/colours.js'
import { Line, type Style } from '../../src/terminal/line.js'
import type { LiveView } from '../../src/terminal/live-view.js'
import { countText } from '../../native-free-core/base/text/quantities.js'
import type { TerminalSize } from '../../src/terminal/terminal.js'
import type { LocalBroker } from '../../src/tools/local-cluster/local-broker.js'
import type { DemoRun } from './demo-run.js'
import type { Role } from './lanes.js'

const laneColumn = 27
/** Room for the gap of the newest kill. */
const laneMargin = 9
/** More columns for each row would distort the map. */
const mapAspect = 5

const msText = (ms: number): string => `${countText(Math.round(ms))} ms`

export class DemoScreen implements LiveView {
  private readonly run: DemoRun
  private readonly colours: Colours
  private readonly marks: Readonly<Record<Role, readonly [string, Style]>>

  constructor(run: DemoRun, colours: Colours) {
    this.run = run
    this.colours = colours
    const { bold, dim, green, red, yellow } = colours
    this.marks = {
      leads: ['━', green],
      follows: ['─', dim],
      killed: ['X', (text) => bold(red(text))],
      down: [' ', red],
      starting: ['╌', yellow],
    }
  }

  key(name: string): 'end' | undefined {
    return name === 'q' ? 'end' : undefined
  }

  draw({ columns, rows }: TerminalSize): string[] {
    const lines = [
      this.title(columns),
      '',
      ...this.run.cluster.brokers.map((broker) => this.lane(broker, columns)),
      this.gaps(columns),
      '',
      ...this.facts(columns),
      '',
    ].map(String)
    lines.push(...this.map(columns, rows - lines.length - 1))
    while (lines.length < rows - 1) lines.push('')
    return [...lines.slice(0, rows - 1), this.legend(columns).toString()]
  }

  private title(columns: number): Line {
    const { bold, yellow } = this.colours
    const leftSeconds = (this.run.nextKillMs - performance.now()) / 1000
    return new Line(columns)
      .add(' StreamBus: kill the leader, lose nothing', bold)
      .end(leftSeconds > 0 ? `next kill -9 in ${Math.ceil(leftSeconds)} s ` : '', yellow)
  }

  private lane(broker: LocalBroker, columns: number): Line {
    const role = this.run.roleOf(broker)
    const led = this.run.ledBy(broker).map((partition) => `p${partition}`)
    const text = role === 'leads' ? `leads ${led.join(' ')}` : role === 'down' ? 'killed' : role
    const line = new Line(columns).add(` broker ${broker.id}  `).add(text, this.marks[role][1]).to(laneColumn)
    for (const past of this.run.lanes.of(broker.id, columns - laneColumn - laneMargin)) {
      line.add(...this.marks[past ?? 'down'])
    }
    return line
  }

  /** Each gap stands under its kill. */
  private gaps(columns: number): Line {
    const { bold, dim } = this.colours
    const line = new Line(columns).add(' longest wait of a record', dim)
    for (const { atMs, gapMs, silent } of this.run.kills) {
      const column = this.run.lanes.columnOf(atMs, columns - laneColumn - laneMargin)
      if (column >= 0) line.to(laneColumn + column).add(silent.size > 0 ? '...' : msText(gapMs), bold)
    }
    return line
  }

  private facts(columns: number): Line[] {
    const { checksums, acknowledgedCount, failedCount, kills } = this.run
    const { bold, dim, green, red } = this.colours
    const fact = (label: string, count: number): Line =>
      new Line(columns).left(` ${label}`, 14, dim).right(countText(count), 11).to(laneColumn)
    const agrees = checksums.difference === undefined
    const tone: Style = (text) => bold((agrees ? green : red)(text))
    return [
      fact('kills', kills.length).add(gapsText(this.run)),
      fact('acknowledged', acknowledgedCount)
        .add('each synced by at least two brokers', dim)
        .add(failedCount > 0 ? `  ${countText(failedCount)} FAILED` : '', red),
      fact('flights sent', checksums.sentCount).add('checksum ', dim).add(checksums.senderText, tone),
      fact('flights read', checksums.readCount)
        .add('checksum ', dim)
        .add(checksums.readerText, tone)
        .add(agrees ? '  equal at every record' : `  DIFFERS: ${checksums.difference}`, tone),
    ]
  }

  private map(columns: number, rows: number): string[] {
    if (rows < 4) return []
    const { cyan, dim } = this.colours
    const width = Math.min(columns, rows * mapAspect)
    const margin = ' '.repeat((columns - width) >> 1)
    const paint = (part: string): string => (part.startsWith('·') ? dim : cyan)(part)
    return this.run.map.draw(width, rows, performance.now()).map((row) => margin + row.replace(/·+|[<>]+/g, paint))
  }

  private legend(columns: number): Line {
    const { bold, cyan, dim } = this.colours
    const line = new Line(columns).add(' ')
    for (const role of ['leads', 'follows', 'killed', 'starting'] as const) {
      line.add(...this.marks[role]).add(` ${role}  `, dim)
    }
    return line.add('>', cyan).add(' a flight, just read', dim).end('q quit ', bold)
  }
}

export function gapsText({ kills }: DemoRun): string {
  const gaps = kills.flatMap(({ gapMs, silent }) => (silent.size > 0 ? [] : [gapMs])).sort((a, b) => a - b)
  if (gaps.length === 0) return ''
  return `median wait ${msText(gaps[gaps.length >> 1]!)}, worst ${msText(gaps.at(-1)!)}`
}

export function plainLine(run: DemoRun): string {
  const { checksums } = run
  const counts = `sent ${checksums.sentCount}, acknowledged ${run.acknowledgedCount}, read ${checksums.readCount}`
  const sums =
    checksums.difference === undefined
      ? `checksums agree (${checksums.readerText})`
      : `DIFFERS: ${checksums.difference}`
  return `${counts}, ${sums}`
}
