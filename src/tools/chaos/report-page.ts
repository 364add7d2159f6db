/**
 * Renders a chaos report as one page without scripts, with each fault marked on the latency and throughput plots.
 * Runs on: the command line. Touches: nothing.
 */
import { type Band, type Point, plot } from '../plot/line-plot.js'
import { html, Markup } from '../plot/markup.js'
import { type Axis, linearAxis, logAxis, maxOf } from '../plot/scale.js'
import { check, cross, policy } from '../bench/slo/html/page.js'
import { style } from '../bench/slo/html/style.js'
import { countText, preciseSpanText } from '#core/base/text/quantities.js'
import { type ChaosReport, type Moment, outcomeText } from './chaos-report.js'

const ownStyle = `
.fault{--c:var(--run2)}.recovery{--c:var(--late)}.limit{--c:var(--bad)}
.band rect{fill:var(--c);opacity:.16}
.band path{stroke:var(--c);stroke-width:1.5}
.band text{fill:var(--text);font-size:12px;font-weight:600}
.legend{margin:6px 0 16px}
.legend i.fault,.legend i.recovery{border-top-width:12px;opacity:.35}
.time{min-width:820px}.time h3{margin:0 0 4px}.time figure:first-child h3{margin-bottom:18px}
.time figure+figure{margin-top:14px}
.pair h2{margin-bottom:8px}.pair tbody tr:last-child th{border-bottom:0}
.pair{display:grid;grid-template-columns:repeat(auto-fit,minmax(min(100%,460px),1fr));gap:16px;margin-bottom:16px}
.pair .card{margin:0}.pair th{overflow-wrap:normal}
@media (max-width:640px){.pair th.n{white-space:normal}}
`

export function reportPage(report: ChaosReport): string {
  const { scenario, isHeld } = report
  const facts = [
    report.startedAt.replace('T', ' ').replace(/\.\d+Z$/, ' UTC'),
    `${report.servers.length} brokers`,
    `${countText(scenario.recordsPerSecond)} records/s of ${scenario.recordBytes} bytes`,
    'three copies, acks=all',
  ]
  return html`<!doctype html>
<html lang="en"><head><meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,">
<title>${isHeld ? 'held' : 'not held'}: ${scenario.name}, StreamBus chaos</title>
<style>${new Markup(style + ownStyle)}</style></head><body>
<header><h1>Chaos: ${scenario.name}</h1><p>${scenario.description}</p><p class="facts">${facts.join(' · ')}</p>
<div class="outcome ${isHeld ? 'good' : 'bad'}">${isHeld ? check : cross}<p>${outcomeText(report)}</p></div></header>
<main>${timeSection(report)}<div class="pair">${faultSection(report)}${checkSection(report)}</div></main>
<footer><p>Latency counts from when a record was due, and is drawn at that time. Made by
<code>streambus chaos run</code> on StreamBus ${report.release} at ${report.servers.join(', ')}.</p></footer>
</body></html>
`.text
}

const width = 1040

function timeSection(report: ChaosReport): Markup {
  const { timeline, scenario } = report
  const endMs = timeline.at(-1)?.timeMs ?? 1000
  const { ticks } = linearAxis('', endMs, (ms) => `${ms / 1000} s`, 12)
  const x: Axis = { title: '', ticks: ticks.filter(({ at }) => at <= endMs), place: (ms) => Math.min(1, ms / endMs) }
  const points = (key: keyof Moment) => timeline.map((moment): Point => [moment.timeMs, moment[key]])
  const bands = bandsOf(report, endMs)
  const latencies = timeline.flatMap(({ medianMs, slowestMs }) => [medianMs, slowestMs])
  const limit = [0, endMs].map((ms): Point => [ms, scenario.longestWaitMs])
  const latency = plot({
    title: 'Latency',
    description: 'The median and the slowest record over time, with the faults behind them.',
    x,
    y: logAxis('', [...latencies, scenario.longestWaitMs], preciseSpanText),
    series: [
      { name: 'limit', colour: 'limit', isDashed: true, isFaint: true, points: limit },
      { name: 'slowest', colour: 'run6', isFaint: true, points: points('slowestMs') },
      { name: 'median', colour: 'run1', points: points('medianMs') },
    ],
    bands,
    width,
    isUpper: true,
  })
  const throughput = plot({
    title: 'Throughput',
    description: 'Acknowledged records per second over time, with the faults behind them.',
    x,
    y: linearAxis('', maxOf(timeline.map(({ acknowledgedPerSecond }) => acknowledgedPerSecond))),
    series: [{ name: 'acknowledged', colour: 'run3', points: points('acknowledgedPerSecond') }],
    bands: bands.map((band) => ({ ...band, label: band.label === undefined ? undefined : '' })),
    width,
    height: 190,
  })
  return html`<section class="card"><h2>What the producer saw</h2>
<ul class="legend"><li><i class="run1"></i>median</li><li><i class="run6 faint"></i>slowest record</li>
<li><i class="limit dashed faint"></i>automatic stop at ${preciseSpanText(scenario.longestWaitMs)}</li>
<li><i class="fault"></i>fault</li><li><i class="recovery"></i>getting back in sync</li></ul>
<div class="wide" tabindex="0"><div class="time"><figure><h3>Latency</h3>${latency}</figure>
<figure><h3>Acknowledged records per second</h3>${throughput}</figure></div></div></section>`
}

const letterWidth = 8

function bandsOf({ faults }: ChaosReport, lastMs: number): Band[] {
  return faults.flatMap(({ kind, text, startMs, endMs, healthyMs = lastMs }, index) => {
    const freeWidth = (((faults[index + 1]?.startMs ?? lastMs) - startMs) / lastMs) * width
    const label = [`${index + 1}. ${kind}`, `${index + 1}`].find(({ length }) => length * letterWidth < freeWidth) ?? ''
    return [
      { from: endMs, to: healthyMs, colour: 'recovery', text: 'getting back in sync' },
      { from: startMs, to: endMs, colour: 'fault', text, label },
    ]
  })
}

function faultSection({ faults }: ChaosReport): Markup {
  const rows = faults.map(
    ({ text, endMs, healthyMs = Number.NaN, longestWaitMs = Number.NaN }, index) =>
      html`<tr><td class="n soft">${index + 1}.</td><th scope="row">${text[0]!.toUpperCase()}${text.slice(1)}</th>
<td class="n">${preciseSpanText(longestWaitMs)}</td><td class="n">${preciseSpanText(healthyMs - endMs)}</td></tr>`,
  )
  const table = html`<table><thead><tr><th colspan="2">What happened</th><th class="n">Longest wait</th>
<th class="n">In sync after</th></tr></thead><tbody>${rows}</tbody></table>`
  const none = html`<p class="soft">None was injected.</p>`
  return html`<section class="card"><h2>Faults</h2>${rows.length === 0 ? none : table}</section>`
}

const pills = { held: 'good', missed: 'bad', 'not measured': 'doubt' }

function checkSection({ checks }: ChaosReport): Markup {
  const rows = checks.map(
    ({ what, measured, limit, verdict }) =>
      html`<tr><th scope="row">${what}</th><td class="n">${measured}</td><td class="n soft">${limit}</td>
<td class="n"><span class="pill ${pills[verdict]}">${verdict}</span></td></tr>`,
  )
  return html`<section class="card"><h2>Objective</h2><table><thead><tr><th>Figure</th><th class="n">Measured</th>
<th class="n">Limit</th><th class="n">Verdict</th></tr></thead><tbody>${rows}</tbody></table></section>`
}
