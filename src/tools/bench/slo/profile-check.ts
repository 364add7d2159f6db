/**
 * Builds a profile from its file and reports every mistake in one pass, each with its position: unknown keys with the
 * nearest known key, and wrong values with what was expected.
 * Runs on: main. Touches: nothing.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { ConfigFile } from '#src/broker/config/config-file.js'
import { check as checkBrokerKeys, withUnit } from '#src/broker/config/config-layers.js'
import type { ConfigProblem } from '#src/broker/config/config-problems.js'
import { FieldCheck, type Path, type Values } from '#src/broker/config/field-check.js'
import type { LoadOptions } from '../load-options.js'
import type { Bound, Profile, ProfileLoad } from './profile.js'
import {
  latenciesOf,
  latencyKeys,
  loadRows,
  percentileKeys,
  plainFigures,
  profileParts,
  profileRows,
  type Rows,
  timingRows,
} from './profile-table.js'
import { boundField, expectationOf, fieldsOf } from './profile-values.js'

const { name: _name, ...defaultRows } = loadRows
const objectiveFields = Object.fromEntries(plainFigures.map(({ id, unit }) => [id, boundField(unit)]))
const percentileFields = Object.fromEntries(percentileKeys.map((key) => [key, boundField('ms')]))

/** Keys that apply only to certain kinds of load. */
const onlyFor: Readonly<Record<string, readonly LoadOptions['kind'][]>> = {
  oneAtATime: ['e2e'],
  subscribers: ['fanout'],
  decode: ['consume'],
  fill: ['consume'],
}

/** Appends problems to `problems` instead of throwing. */
export function checkProfile(file: ConfigFile, path: string, problems: ConfigProblem[]): Profile {
  return new Check(file, problems).profile(file.values, path)
}

class Check {
  private readonly file: ConfigFile
  private readonly problems: ConfigProblem[]
  private readonly check: FieldCheck

  constructor(file: ConfigFile, problems: ConfigProblem[]) {
    this.file = file
    this.problems = problems
    this.check = new FieldCheck((path, part) => file.placeOf(path, part), problems)
  }

  profile(values: Values, path: string): Profile {
    const own = this.values([], values, profileRows, Object.keys(profileParts))
    const defaults = this.defaults(values['defaults'])
    const timing = Object.fromEntries(Object.keys(timingRows).map((key) => [key, own[key]]))
    const { calibrationMs } = own as { calibrationMs?: number }
    return {
      name: own['name'] === '' ? baseName(path) : String(own['name']),
      description: String(own['description']),
      file: path,
      ...(calibrationMs === undefined ? {} : { calibrationMs }),
      broker: this.broker(values['broker']),
      loads: this.loads(values['loads'], { ...timing, ...defaults }),
    }
  }

  /** The defaults for all loads. No key is required here. */
  private defaults(given: unknown): Values {
    if (given === undefined) return {}
    return this.check.fields(['defaults'], this.map(['defaults'], given), fieldsOf(defaultRows))
  }

  private broker(given: unknown): Partial<BrokerConfig> {
    if (given === undefined) return {}
    const values = this.map(['broker'], given)
    const entries = Object.entries(values).map(([key, value]) => [key, withUnit(key, value)] as const)
    const config = Object.fromEntries(entries)
    checkBrokerKeys(config, (key, part) => this.file.placeOf(['broker', key], part), this.problems)
    for (const key of ['dataFolder', 'port'].filter((chosen) => chosen in values)) {
      this.check.report(['broker', key], 'key', `${key} is chosen for the broker of a run`, 'leave it out')
    }
    return config as Partial<BrokerConfig>
  }

  private loads(given: unknown, defaults: Values): ProfileLoad[] {
    if (!Array.isArray(given) || given.length === 0) {
      const words = given === undefined ? 'loads is missing' : 'loads holds none'
      this.check.report(['loads'], 'value', words, 'expected a list of loads, at least one')
      return []
    }
    const names = new Set<string>()
    return given.map((one, index) => {
      const load = this.load(['loads', index], this.map(['loads', index], one), defaults)
      if (load.name !== '' && names.has(load.name)) {
        const message = `two loads are called ${JSON.stringify(load.name)}`
        this.check.report(['loads', index, 'name'], 'value', message, 'expected a name of its own')
      }
      names.add(load.name)
      return load
    })
  }

  private load(path: Path, values: Values, defaults: Values): ProfileLoad {
    const own = this.values(path, values, { ...loadRows, ...timingRows }, ['objectives'], defaults)
    const { name, warmUp, seconds, repeat, linger, step, maxLateness, ...rest } = own
    const options = {
      ...rest,
      ...(linger === undefined ? {} : { lingerMs: linger }),
      ...(step === undefined ? {} : { stepMs: step }),
      ...(maxLateness === undefined ? {} : { maxLatenessMs: maxLateness }),
    } as unknown as LoadOptions
    this.contradictions(path, values, own, options.kind)
    const objectives = values['objectives']
    return {
      name: typeof name === 'string' ? name : '',
      options,
      warmUpSeconds: Number(warmUp),
      seconds: Number(seconds),
      repeat: Number(repeat),
      bounds: objectives === undefined ? [] : this.bounds([...path, 'objectives'], objectives, options),
    }
  }

  /** Checks the rules that span several keys. */
  private contradictions(path: Path, values: Values, own: Values, kind: LoadOptions['kind']): void {
    for (const [key, kinds] of Object.entries(onlyFor)) {
      if (!(key in values) || kind === undefined || kinds.includes(kind)) continue
      this.check.report(
        [...path, key],
        'key',
        `${key} is not for a load of kind ${kind}`,
        `it is for ${kinds.join(', ')}`,
      )
    }
    if (own['oneAtATime'] === true && 'rate' in values) {
      this.check.report([...path, 'rate'], 'key', 'rate and oneAtATime contradict each other', 'leave one of them out')
    }
  }

  private bounds(path: Path, given: unknown, { kind }: LoadOptions): Bound[] {
    const values = this.map(path, given)
    const bounds = boundsOf('', this.check.fields(path, values, objectiveFields, latencyKeys))
    for (const latency of latencyKeys.filter((key) => key in values)) {
      const at = [...path, latency]
      const known: readonly string[] | undefined = latenciesOf[kind]
      if (known !== undefined && !known.includes(latency)) {
        const can = known.join(', ')
        const words = can === '' ? 'it measures no latencies' : `it measures ${can}`
        this.check.report(at, 'key', `${latency} is not measured by a load of kind ${kind}`, words)
      }
      bounds.push(...boundsOf(`${latency}.`, this.check.fields(at, this.map(at, values[latency]), percentileFields)))
    }
    return bounds
  }

  /** Resolves each row to the given value, or else the profile's default, or else the row's default. */
  private values(path: Path, given: Values, rows: Rows, otherKeys: string[], defaults: Values = {}): Values {
    const valid = this.check.fields(path, given, fieldsOf(rows), otherKeys)
    const found: Record<string, unknown> = {}
    for (const [key, row] of Object.entries(rows)) {
      const value = valid[key] ?? defaults[key] ?? row.defaultValue
      if (value !== undefined) found[key] = value
      else if (row.isRequired === true && !(key in given)) {
        this.check.report(path, 'value', `${key} is missing`, `expected ${key}: ${expectationOf(row)}`)
      }
    }
    return found
  }

  private map(path: Path, given: unknown): Values {
    return this.check.map(path, given) ?? {}
  }
}

function boundsOf(prefix: string, valid: Values): Bound[] {
  return Object.entries(valid).map(([key, bound]) => ({ figure: prefix + key, bound: Number(bound) }))
}

function baseName(path: string): string {
  return path.replace(/^.*[\\/]/, '').replace(/\.ya?ml$/i, '')
}
