/**
 * Finds a scenario by its name, or reads it from a YAML file.
 * Runs on: the command line. Touches: that file.
 */
import { existsSync } from 'node:fs'
import { parse } from 'node:path'
import { faultKinds, faultProblem, faultTable, isFaultKind } from '#core/base/chaos/fault-table.js'
import { parseQuantity } from '#core/base/config/quantity.js'
import { nearestOf } from '#core/base/errors/nearest.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type ConfigFile, readConfigFile } from '#src/broker/config/config-file.js'
import { ConfigError } from '#src/broker/config/config-problems.js'
import { builtInScenarios } from './built-in-scenarios.js'
import { roles, type Scenario, scenarioDefaults, type Step, type Target } from './scenario.js'

const ranges: Readonly<Record<keyof typeof scenarioDefaults, readonly [number, number]>> = {
  partitions: [1, 64],
  recordsPerSecond: [10, 20_000],
  recordBytes: [8, 4096],
  p99Ms: [1, 60_000],
  longestWaitMs: [1, 600_000],
  recoveryMs: [100, 3_600_000],
  steadyMs: [200, 600_000],
}
const maxSteps = 100

type Path = readonly (string | number)[]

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
  const { values } = file
  checkKeys(file, [], values, ['description', 'steps', ...Object.keys(ranges)])
  const numbers: Record<string, number> = {}
  for (const [key, [least, most]] of Object.entries(ranges)) {
    if (values[key] === undefined) continue
    const value = numberOf(file, [key], values[key])
    if (value < least || value > most) refuse(file, [key], `${key} is ${value}; use ${least} to ${most}`)
    numbers[key] = value
  }
  const { steps, description = '' } = values
  if (typeof description !== 'string') refuse(file, ['description'], 'description must be a text')
  if (!Array.isArray(steps) || steps.length === 0 || steps.length > maxSteps) {
    refuse(file, ['steps'], `steps must be a list of 1 to ${maxSteps} faults`)
  }
  const read = steps.map((step, index) => stepOf(file, ['steps', index], step))
  return { ...scenarioDefaults, ...numbers, name, description, steps: read }
}

function stepOf(file: ConfigFile, path: Path, given: unknown): Step {
  if (typeof given !== 'object' || given === null) refuse(file, path, 'a step must have the keys fault and on')
  checkKeys(file, path, given, ['fault', 'on', 'peer', 'durationMs', 'amountMs'])
  const { fault: kind, on, peer, durationMs = 0, amountMs = 0 } = given as Record<string, unknown>
  if (typeof kind !== 'string' || !isFaultKind(kind)) {
    refuse(file, [...path, 'fault'], `fault is ${shown(kind)}; use one of ${faultKinds.join(', ')}`)
  }
  if (peer !== undefined && faultTable[kind].direction === undefined) refuse(file, path, `${kind} takes no peer`)
  const step = {
    kind,
    on: targetOf(file, [...path, 'on'], on),
    peer: peer === undefined ? undefined : targetOf(file, [...path, 'peer'], peer),
    durationMs: numberOf(file, [...path, 'durationMs'], durationMs),
    amountMs: numberOf(file, [...path, 'amountMs'], amountMs),
  }
  const problem = faultProblem(step)
  return problem === undefined ? step : refuse(file, path, problem)
}

function targetOf(file: ConfigFile, path: Path, given: unknown): Target {
  if (Number.isInteger(given) || roles.some((role) => role === given)) return given as Target
  return refuse(file, path, `${path.at(-1)} is ${shown(given)}; use a broker's id, or one of ${roles.join(', ')}`)
}

function numberOf(file: ConfigFile, path: Path, given: unknown): number {
  const key = String(path.at(-1))
  const isTime = key.endsWith('Ms')
  const value = typeof given === 'string' && isTime ? parseQuantity(given, 'ms') : given
  if (Number.isSafeInteger(value)) return value as number
  return refuse(file, path, `${key} is ${shown(given)}; use a whole number${isTime ? ', or a time such as 5s' : ''}`)
}

function checkKeys(file: ConfigFile, path: Path, values: object, known: readonly string[]): void {
  const unknown = Object.keys(values).find((key) => !known.includes(key))
  if (unknown !== undefined) refuse(file, [...path, unknown], `there is no key "${unknown}"; use ${known.join(', ')}`)
}

function shown(value: unknown): string {
  if (value === undefined) return 'missing'
  return typeof value === 'object' && value !== null ? 'a list or a map' : JSON.stringify(value)
}

function refuse(file: ConfigFile, path: Path, message: string): never {
  throw new ConfigError([{ ...file.placeOf(path, 'value'), message }], remedy)
}
