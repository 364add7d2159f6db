/**
 * The program behind `.ci/run`, which has installed and built everything before it starts this.
 */
import { randomInt } from 'node:crypto'
import { existsSync, mkdirSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { readBudgets, saveBudgets } from '../tests/budgets.js'
import { schedule } from '../tests/scheduler.js'
import { commandsOf, gate, type Part, parts } from './part-table.js'
import { describeEnding, hasPassed, timesOf } from './report.js'
import { Steps } from './steps.js'

const root = resolve(import.meta.dirname, '../../..')
const partNames = Object.keys(parts).join(', ')

const usage = `.ci/run [options] [PART...]: runs the gate, with fixed seeds
  --all         runs the long stage too, with new seeds; a test that is skipped for want of a program or root fails it
  PART          runs only these parts, also with --all: ${partNames}
  --list        prints what would run
  --save-times  writes the times and budgets of the steps that ran to test/budgets.json`

const flag = { type: 'boolean' } as const
const options = { all: flag, list: flag, 'save-times': flag, help: flag }

function partNamed(name: string): Part {
  if (!Object.hasOwn(parts, name)) throw new Error(`there is no part "${name}"; use ${partNames}`)
  return parts[name]!
}

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({ options, allowPositionals: true })
  if (values.help) return console.log(usage)
  const names = positionals.length > 0 ? positionals : values.all ? Object.keys(parts) : ['gate']
  const selected = [...new Set(names)].map(partNamed)
  const first = selected.includes(gate) ? ['npm test'] : []
  if (values.list) {
    const tests = selected.flatMap((part) => part.tests ?? []).map((path) => `npm test -- test/${path}`)
    return console.log([...first, ...tests, ...selected.flatMap(commandsOf)].join('\n'))
  }

  const seed = (process.env['STREAMBUS_SEED'] ??= String(values.all ? randomInt(1e9) : 1))
  // Everything is built already, and another build would replace the files of the steps that are running.
  process.env['CI_PREPARED_CLONE'] = root
  const logFolder = join(root, 'build/ci-logs')
  rmSync(logFolder, { recursive: true, force: true })
  mkdirSync(logFolder, { recursive: true })
  console.log(`Running ${names.join(', ')} with STREAMBUS_SEED=${seed}. Running steps write to ${logFolder}.`)
  const budgets = readBudgets()
  const steps = new Steps(root, logFolder, budgets)
  // `npm test` fills the machine by itself, with the same scheduler.
  const outcomes = await Promise.all(first.map((command) => steps.runCommand(command)))
  outcomes.push(...(await schedule(steps.of(selected))))

  if (values['save-times']) {
    const commands = ['npm test', ...Object.values(parts).flatMap(commandsOf)]
    saveBudgets(timesOf(outcomes), (name) => commands.includes(name) || existsSync(join(root, name)))
  }
  const seconds = Math.round(process.uptime()) + Number(process.env['CI_SETUP_SECONDS'] ?? 0)
  const ending = { outcomes, budgets, seconds, seed, allowsSkips: values.all !== true }
  console.log(describeEnding(ending).join('\n'))
  process.exitCode = hasPassed(ending) ? 0 : 1
}

try {
  await main()
} catch (error) {
  console.error(`.ci/run: ${error instanceof Error ? error.message : String(error)}\nSee .ci/run --help.`)
  process.exitCode = 2
}
