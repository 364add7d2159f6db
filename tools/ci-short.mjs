/**
 * The static checks and the short forms of the long runs, each with its time. Every step runs even if one before it
 * failed; the last lines of those that failed come again at the end. `npm run ci:short -- soak fuzz` runs only those.
 */
import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { prepare, root } from './prepare.mjs'

/**
 * npm scripts with their arguments. These only compute: they own their clocks and have no time limit. They run two at a
 * time at the lowest priority, so they get what the patient steps leave of the processors. The longest come first.
 */
const computing = [
  ['check'],
  ['simulate', '--seeds', '1000', '--seed', '1', '--processes', '1'],
  ['simulate', 'sets', '--canaries', '--seeds', '40'],
  ['simulate', 'transactions', '--canaries', '--seeds', '40'],
  ['chaos', 'core', '--histories', '1000'],
  ['simulate', 'sets', '--seeds', '40', '--seed', '1'],
  ['fuzz', 'decoders', '--inputs', '130000'],
  ['chaos', 'storage', '--histories', '300'],
  ['simulate', 'streams', '--canaries', '--seeds', '40'],
  ['simulate', 'streams', '--seeds', '5', '--seed', '1'],
  ['simulate', 'transactions', '--seeds', '6', '--seed', '1'],
  ['simulate', 'cuts', '--canaries', '--seeds', '40'],
  ['simulate', 'cuts', '--seeds', '50', '--seed', '1'],
  ['simulate', 'groups', '--seeds', '1000', '--seed', '1'],
  ['simulate', 'groups', '--kafka', '--seeds', '200', '--seed', '1'],
  ['simulate', 'groups', '--kafka', '--canaries', '--seeds', '60'],
  ['chaos', 'compaction', '--histories', '1', '--rounds', '0', '--seed', '1', '--fault', 'power-cut'],
]

/**
 * These start real brokers, and judge no speed: their bounds are whole seconds. One runs at a time. Those that wait
 * most come first, while there is still computing to fill the pauses.
 */
const patient = [
  ['chaos', 'connections', '--idle', '500', '--storm', '300', '--slow-readers', '5', '--flood-seconds', '2'],
  ['chaos', 'groups', '--seconds', '10'],
  ['fuzz', '--frames', '6000'],
  ['fuzz', 'kafka', '--rounds', '20', '--idle', '500', '--seed', '1'],
  ['trace:sync'],
  ['flights'],
  ['chaos', 'streams', '--only', 'power', '--rounds', '1'],
  ['chaos', 'kill', '--rounds', '3'],
  ['chaos', 'power', '--rounds', '3'],
  ['chaos', 'compaction', '--histories', '0', '--rounds', '1'],
  ['chaos', 'topics', '--topics', '100'],
  ['test:compat'],
  ['test:kafka', '--fgrep', '"(long)"', '--invert'],
  ['test:browser'],
  ['test:nodes', '--short'],
  ['test:cluster'],
  ['test:hosts', '--short'],
  ['chaos', 'transactions', '--minutes', '0.4'],
  ['chaos', 'cluster-power', '--rounds', '2'],
  ['demo', '--seconds', '10', '--kill-every', '3', '--plain'],
]

/** These write the declarations, as `check` does, so no two of them may overlap. */
const packing = [['check:packages'], ['release', '--trial']]

/** These have bounds on latency or speed. They get the machine to themselves. */
const timed = [
  ['test:streams'],
  ['soak', '--minutes', '0.4'],
  ['bench', 'short'],
  ['bench', 'gate', '--tolerance', '60', '--rounds', '7'],
  ['bench', 'slo', '--repeat', '1', '--seconds', '1', '--warm-up', '1', '--loosen', '4'],
]

/** One phase after the other. Its lanes run side by side, and each takes the next step of its list. */
const phases = [
  [{ steps: patient }, { steps: computing, nice: 19 }, { steps: computing, nice: 19 }],
  [{ steps: packing }, { steps: [['check:executable']] }],
  [{ steps: timed }],
]

/** Lines that are repeated at the end, of all failed steps together. */
const repeatedLines = 70
const rememberedBytes = 32_768

/** @returns {Promise<{ script: string, passed: boolean, end: string }>} `end`: the last that it printed */
async function runStep([script, ...args], nice) {
  const startMs = performance.now()
  const idleBeforeMs = idleMs()
  // Everything is built already, and a build would replace the files of a step that runs beside this one.
  const command = [
    (scripts[script] ?? 'node examples/flights/run.mjs').replace(/^node tools\/build\.mjs[ a-z]* && /, ''),
    ...args,
  ].join(' ')
  const child = spawn('nice', ['-n', String(nice), 'sh', '-c', command], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  let end = ''
  for (const [from, to] of [
    [child.stdout, process.stdout],
    [child.stderr, process.stderr],
  ]) {
    from.setEncoding('utf8').on('data', (text) => {
      to.write(text)
      end = (end + text).slice(-rememberedBytes)
    })
  }
  const passed = await new Promise((resolve) => {
    child.on('close', (code) => resolve(code === 0))
    // A process that the step left behind may hold the pipes open for ever.
    child.on('exit', (code) => setTimeout(resolve, 2000, code === 0).unref())
  })
  child.stdout.destroy()
  child.stderr.destroy()
  const tookMs = performance.now() - startMs
  const idle = `the machine was ${Math.round((100 * (idleMs() - idleBeforeMs)) / tookMs)} % idle`
  console.log(`ci:short ${script}: ${passed ? 'passed' : 'FAILED'} in ${(tookMs / 1000).toFixed(1)} s; ${idle}`)
  return { script, passed, end }
}

/** Of the average processor, since the machine started. */
function idleMs() {
  const all = cpus()
  return all.reduce((sum, { times }) => sum + times.idle, 0) / all.length
}

const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const wanted = process.argv.slice(2)
const known = new Set(phases.flat().flatMap(({ steps }) => steps.map(([script]) => script)))
const unknown = wanted.filter((name) => !known.has(name))
if (unknown.length > 0) throw new Error(`unknown step ${unknown.join(', ')}: use ${[...known].join(', ')}`)

const failed = []
async function runLane({ steps, nice = 0 }) {
  for (let step = steps.shift(); step !== undefined; step = steps.shift()) {
    if (wanted.length > 0 && !wanted.includes(step[0])) continue
    const outcome = await runStep(step, nice)
    if (!outcome.passed) failed.push(outcome)
  }
}

prepare(['dist', 'build'])
for (const lanes of phases) await Promise.all(lanes.map(runLane))
for (const { script, end } of failed) {
  const lines = end
    .trimEnd()
    .split('\n')
    .slice(-Math.ceil(repeatedLines / failed.length))
  console.error(`\n==> ci:short ${script} FAILED; it ended with:\n${lines.join('\n')}`)
}
if (failed.length > 0) {
  console.error(`\nci:short: ${failed.map(({ script }) => script).join(', ')} failed`)
  process.exitCode = 1
}
