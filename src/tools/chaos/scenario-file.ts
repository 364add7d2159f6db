/**
 * Finds a scenario by its name, or reads it from a YAML file.
 * Runs on: the command line. Touches: that file.
 */
import { existsSync } from 'node:fs'
import { parse } from 'node:path'
import { faultKinds, faultProblem, faultTable } from '#core/base/chaos/fault-table.js'
import { parseQuantity } from '#core/base/config/quantity.js'
import { nearestOf } from '#core/base/errors/nearest.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type ConfigFile, readConfigFile } from '#src/broker/config/config-file.js'
import { ConfigError, type ConfigProblem, byPosition } from '#src/broker/config/config-problems.js'
import { type Field, FieldCheck, type Fields, type Path } from '#src/broker/config/field-check.js'
import { builtInScenarios } from './built-in-scenarios.js'
import { roles, type Scenario, scenarioDefaults, type Step } from './scenario.js'

const maxSteps = 100
const timeWords = 'or a time such as 5s'
const readTime = (given: unknown) => (typeof given === 'string' ? parseQuantity(given, 'ms') : undefined)

function count(min: number, max: number): Field {
  return { rule: { type: 'number', integer: true, min, max }, expected: `a whole number of ${min} to ${max}` }
}

function time(min: number, max: number): Field {
  return { ...count(min, max), read: readTime, expected: `${min} to ${max} whole milliseconds, ${timeWords}` }
}

const scenarioFields = {
  description: { rule: { type: 'string' }, expected: 'a text' },
  steps: {
    rule: { type: 'array', min: 1, max: maxSteps },
    expected: `a list of 1 to ${maxSteps} faults`,
    isRequired: true,
  },
  partitions: count(1, 64),
  recordsPerSecond: count(10, 20_000),
  recordBytes: count(8, 4096),
  p99Ms: time(1, 60_000),
  longestWaitMs: time(1, 600_000),
  recoveryMs: time(100, 3_600_000),
  steadyMs: time(200, 600_000),
} satisfies Record<Exclude<keyof Scenario, 'name'>, Field>

const whole = { type: 'number', integer: true }
const target: Field = {
  rule: { type: 'multi', rules: [whole, { type: 'enum', values: roles }] },
  expected: `a broker's id, or one of ${roles.join(', ')}`,
}
/** Its range depends on the fault, so `faultProblem` checks that. */
const faultTime: Field = { rule: whole, read: readTime, expected: `whole milliseconds, ${timeWords}` }

const stepFields: Fields = {
  fault: { rule: { type: 'enum', values: faultKinds }, expected: `one of ${faultKinds.join(', ')}`, isRequired: true },
  on: { ...target, isRequired: true },
  peer: target,
  durationMs: faultTime,
  amountMs: faultTime,
}

/** Throws USAGE or INVALID_CONFIG. */
export function findScenario(name: string, typed: string): Scenario {
  const builtIn = builtInScenarios.find((scenario) => scenario.name === name)
  if (builtIn !== undefined) return builtIn
  if (existsSync(name)) return scenarioOf(readConfigFile(name), parse(name).name)
  const names = builtInScenarios.map((scenario) => scenario.name)
  const nearest = nearestOf(name, names)
  throw new StreamBusError('USAGE', `there is no scenario or file "${name}"`, {
    remedy: `${nearest === undefined ? '' : `Did you mean "${nearest}"? `}List the scenarios: ${typed} chaos list`,
  })
}

const remedy = 'docs/operating/chaos.md describes scenario files.'

export function scenarioOf(file: ConfigFile, name: string): Scenario {
  if (file.problems.length > 0) throw new ConfigError(file.problems, remedy)
  const problems: ConfigProblem[] = []
  const check = new FieldCheck((path, part) => file.placeOf(path, part), problems)
  const { steps: given, ...valid } = check.fields([], file.values, scenarioFields)
  const steps = (Array.isArray(given) ? given : []).flatMap((step, index) => {
    return stepOf(check, problems, ['steps', index], step) ?? []
  })
  if (problems.length > 0) throw new ConfigError(byPosition(problems), remedy)
  return { ...scenarioDefaults, name, description: '', ...valid, steps }
}

/** Returns undefined if the step is not a map, or if one of its keys or values is wrong. */
function stepOf(check: FieldCheck, problems: ConfigProblem[], path: Path, given: unknown): Step | undefined {
  const problemCount = problems.length
  const values = check.map(path, given)
  const { fault: kind, on, peer, durationMs = 0, amountMs = 0 } = values ? check.fields(path, values, stepFields) : {}
  if (problems.length > problemCount) return undefined
  // `stepFields` has validated each of these.
  const step = { kind, on, peer, durationMs, amountMs } as Step
  const hasSparePeer = peer !== undefined && faultTable[step.kind].direction === undefined
  const problem = hasSparePeer ? `${step.kind} takes no peer` : faultProblem(step)
  if (problem !== undefined) check.report(path, 'value', problem)
  return step
}
