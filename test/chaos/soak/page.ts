/**
 * A soak's result as one page without scripts: its tables, and its plots with the faults behind them.
 * Runs on: the clients' host. Touches: nothing.
 */
import { check, cross } from '#src/tools/bench/slo/html/page.js'
import { runColours, style } from '#src/tools/bench/slo/html/style.js'
import { type Band, type Point, plot } from '#src/tools/plot/line-plot.js'
import { html, Markup } from '#src/tools/plot/markup.js'
import { type Axis, linearAxis, logAxis, maxOf } from '#src/tools/plot/scale.js'
import { brokerIds } from '../../hosts/network.js'
import { survivor } from './site.js'
import type { Moment } from './growth.js'
import { type LaneName, laneList } from './lanes.js'
import type { Episode, Ledger } from '../ledger.js'
import type { Table } from './report.js'

export interface Result {
  readonly command: string
  readonly problems: readonly string[]
  readonly tables: readonly Table[]
  readonly episodes: readonly Episode[]
  readonly moments: readonly Moment[]
  readonly ledgers: Readonly<Record<LaneName, Ledger>>
}

type Lines = readonly (readonly [name: string, points: readonly Point[]])[]

const ownStyle = '.band rect{fill:var(--late);opacity:.14}.card{margin-bottom:16px}.card svg{min-width:760px}'

function tableOf({ title, rows: [head, ...rows] }: Table): Markup {
  const rowOf = ([name, ...cells]: readonly string[]) =>
    html`<tr><th scope="row">${name}</th>${cells.map((cell) => html`<td class="n">${cell}</td>`)}</tr>`
  const names = head!.map((name, column) => html`<th class="${column === 0 ? '' : 'n'}">${name}</th>`)
  return html`<section class="card"><h2>${title}</h2><div class="wide" tabindex="0">
<table><thead><tr>${names}</tr></thead><tbody>${rows.map(rowOf)}</tbody></table></div></section>`
}

/** The longest wait in each step of the time axis. */
function waitsOf(ledger: Ledger, stepMs: number): Point[] {
  const longest = new Map<number, number>()
  for (const [id, sentAtMs] of ledger.sentAtMs.entries()) {
    const [atMs, waitMs] = [sentAtMs - (sentAtMs % stepMs), ledger.waitMsOf(id)]
    if (waitMs < Infinity) longest.set(atMs, Math.max(longest.get(atMs) ?? 1, waitMs))
  }
  return [...longest]
}

function plotsOf({ episodes, moments, ledgers }: Result): Markup[] {
  const last = moments.at(-1)!
  const { ticks } = linearAxis('', last.atMs / 60_000, (minutes) => `${minutes} min`, 10)
  const shown = ticks.map(({ at, text }) => ({ at: at * 60_000, text })).filter(({ at }) => at <= last.atMs)
  const x: Axis = { title: '', ticks: shown, place: (ms) => Math.min(1, ms / last.atMs) }
  const bands = episodes.map(({ startMs, endMs, text }): Band => ({ from: startMs, to: endMs, colour: '', text }))
  const figure = (title: string, lines: Lines, scale: 'linear' | 'log' = 'linear'): Markup => {
    const series = lines.map(([name, points], index) => ({
      name,
      points,
      colour: `run${(index % runColours) + 1}`,
      isDashed: index >= runColours,
    }))
    const values = lines.flatMap(([, points]) => points.map(([, value]) => value))
    const y = scale === 'log' ? logAxis('', values) : linearAxis('', maxOf(values.filter(Number.isFinite)))
    const keys = series.map(
      (one) => html`<li><i class="${one.colour} ${one.isDashed ? 'dashed' : ''}"></i>${one.name}</li>`,
    )
    const drawing = plot({ title, description: 'Faults are grey.', x, y, series, bands, width: 1040, height: 230 })
    return html`<section class="card"><h2>${title}</h2><ul class="legend">${keys}</ul>
<div class="wide" tabindex="0">${drawing}</div></section>`
  }
  const over = (names: readonly string[], figureOf: (moment: Moment, name: string) => number | undefined): Lines =>
    names.map((name) => [name, moments.map((moment): Point => [moment.atMs, figureOf(moment, name) ?? Number.NaN])])
  const waits = (whose: string): Lines =>
    laneList
      .filter(([, { probes }]) => probes === whose)
      .map(([name]) => [name, waitsOf(ledgers[name], Math.ceil(last.atMs / 500))])
  const brokers = brokerIds.map((host) => `broker ${host}`)
  const clients = Object.keys(last.processes).filter((name) => !brokers.includes(name))
  const folders = Object.entries(last.disks[survivor]!).sort(([, a], [, b]) => b - a)
  const sum = (use: Readonly<Record<string, number>>) => Object.values(use).reduce((total, size) => total + size, 0)
  return [
    figure('The longest wait of our clients, in ms', waits('ours'), 'log'),
    figure("The longest wait of Kafka's clients, in ms", waits('kafka'), 'log'),
    figure(
      'Memory of the brokers, in MiB',
      over(brokers, (at, name) => at.processes[name]?.residentMiB),
    ),
    figure(
      'Open files of the brokers',
      over(brokers, (at, name) => at.processes[name]?.openFiles),
    ),
    figure(
      'Disks, in MiB',
      over(brokers, (at, name) => sum(at.disks[brokers.indexOf(name)]!)),
    ),
    figure(
      `The largest parts of the disk of broker ${survivor}, in MiB`,
      over(
        folders.slice(0, 2 * runColours).map(([name]) => name),
        (at, name) => at.disks[survivor]![name],
      ),
    ),
    figure(
      "The machine's processors, in percent",
      over(['busy'], (at) => at.busyPercent),
    ),
    figure(
      'Memory of the clients, in MiB',
      over(clients, (at, name) => at.processes[name]?.residentMiB),
    ),
  ]
}

export function soakPage(result: Result): string {
  const { command, problems, tables } = result
  const hasPassed = problems.length === 0
  const verdict = hasPassed
    ? ['Nothing was lost or grew without a reason, and the restore equals the original.']
    : problems
  return html`<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,"><title>${hasPassed ? 'passed' : 'failed'}: StreamBus soak</title>
<style>${new Markup(style + ownStyle)}</style></head><body>
<header><h1>Soak: everything on at once</h1><p class="facts"><code>${command}</code></p>
<div class="outcome ${hasPassed ? 'good' : 'bad'}">${hasPassed ? check : cross}
<div>${verdict.map((line) => html`<p>${line}</p>`)}</div></div></header>
<main>${tables.map(tableOf)}${plotsOf(result)}</main>
<footer><p>A second is lost if a record that was sent in it wasn't both acknowledged and read back within a second.
In the plots, faults are grey; point at one for its name. Broker ${survivor} restarts only for the upgrade.</p></footer>
</body></html>
`.text
}
