/**
 * The program behind `.ci/run`, which has installed and built everything before it starts this.
 */
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { changedPaths } from './changed-paths.js'
import { parts } from './part-table.js'
import { describeEnding, describeSelection, hasPassed } from './report.js'
import { commandsOf, runSteps } from './run-steps.js'
import { selectParts, type Verdict } from './select-parts.js'

const root = resolve(fileURLToPath(import.meta.url), '../../../..')
const partNames = parts.map(({ name }) => name)
const jobNames = [...new Set(parts.map(({ job }) => job))]

const usage = `.ci/run [options] [PART...]: runs the tests, the static checks, and the parts that a change can affect
  --since REF   compares with the merge base of REF (default: the upstream branch)
  --all         runs every part, as before a release, and fails if a test is skipped for want of a program or root
  --job NAME    runs only what belongs to one hosted job: ${jobNames.join(', ')}
  --list        prints the parts that would run, with their commands
  --list-jobs   prints the hosted jobs that have something to run, as JSON
  PART          runs only the named parts, also with --all: ${partNames.join(', ')}`

const options = {
  since: { type: 'string' },
  all: { type: 'boolean' },
  job: { type: 'string' },
  list: { type: 'boolean' },
  'list-jobs': { type: 'boolean' },
  help: { type: 'boolean' },
} as const
const optionNames = Object.keys(options).map((name) => `--${name}`)

function requireKnown(kind: string, name: string, known: readonly string[]): void {
  if (!known.includes(name)) throw new Error(`there is no ${kind} "${name}"; use ${known.join(', ')}`)
}

function selectNamed(names: readonly string[]): Verdict[] {
  for (const name of names) requireKnown('part', name, partNames)
  return parts.map((part) => {
    const isSelected = names.includes(part.name)
    return { part, isSelected, reason: isSelected ? 'it was named' : 'it was not named' }
  })
}

async function main(): Promise<void> {
  for (const token of parseArgs({ options, strict: false, tokens: true }).tokens) {
    if (token.kind === 'option') requireKnown('option', token.rawName, optionNames)
  }
  const { values, positionals } = parseArgs({ options, allowPositionals: true })
  if (values.help) return console.log(usage)
  if (values.job !== undefined) requireKnown('job', values.job, jobNames)
  const verdicts = (
    positionals.length > 0
      ? selectNamed(positionals)
      : selectParts(values.all ? 'all' : changedPaths(root, values.since))
  ).filter(({ part }) => values.job === undefined || part.job === values.job)
  const selected = verdicts.filter(({ isSelected }) => isSelected).map(({ part }) => part)
  if (values['list-jobs']) return console.log(JSON.stringify([...new Set(selected.map(({ job }) => job))]))

  console.log(describeSelection(verdicts).join('\n'))
  if (values.list) {
    for (const part of selected) console.log([`${part.name}:`, ...commandsOf([part])].join('\n  '))
    return
  }
  const outcomes = await runSteps(root, selected)
  const leftOut = verdicts.filter(({ isSelected }) => !isSelected)
  const seconds = Math.round(process.uptime()) + Number(process.env['CI_SETUP_SECONDS'] ?? 0)
  const ending = { outcomes, leftOut, seconds, allowsSkips: values.all !== true }
  console.log(describeEnding(ending).join('\n'))
  process.exitCode = hasPassed(ending) ? 0 : 1
}

try {
  await main()
} catch (error) {
  console.error(`.ci/run: ${error instanceof Error ? error.message : String(error)}\nSee .ci/run --help.`)
  process.exitCode = 2
}
