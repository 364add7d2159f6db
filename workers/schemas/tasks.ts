/**
 * Runs main's tasks, each within a time limit. A schema can make a comparison or a check take for ever.
 * Runs on: the schemas worker. Touches: nothing.
 */
import { createHash } from 'node:crypto'
import { createContext, Script } from 'node:vm'
import { schemaLimits } from '#core/base/config/schema-limits.js'
import type { FromSchemas, SchemaTasks, ToSchemas } from '#core/frontend/workers/schema-messages.js'
import { checkBatch } from './check-batch.js'
import { decodeBatches } from './decode-batches.js'
import { difference } from './difference.js'
import { formats, reasonOf } from './readers.js'
import { unpackAhead } from './unpack-ahead.js'

const maxProblems = 10

export const tasks: SchemaTasks = {
  parse({ bundle, context, metadata }) {
    const format = formats[bundle.type]
    const { identity, customOptions = '', ...stored } = format.parse(bundle)
    const shape = hashOf(bundle.type, identity, context)
    const parsed = { ...stored, shape, fingerprint: hashOf(shape, customOptions, metadata) }
    try {
      format.checkNew?.(bundle)
      return { parsed }
    } catch (error) {
      return { parsed, flaw: reasonOf(error) }
    }
  },
  compare({ reader, writer, isLenient }) {
    if (reader.type !== writer.type) return [`${writer.type} can't be read as ${reader.type}`]
    const problems = new Set<string>()
    for (const problem of formats[reader.type].compare(reader, writer, isLenient))
      if (problems.add(problem.slice(0, 1000)).size === maxProblems) break
    return [...problems]
  },
  difference,
  check: checkBatch,
  decode: decodeBatches,
}

/** This fixed script exists for its timeout, which also interrupts a regular expression. */
const limited = new Script('work()')
const scope = createContext({})

export function runTask({ name, task }: ToSchemas, timeout: number = schemaLimits.workMs): FromSchemas {
  const startMs = performance.now()
  // Main sends each name with its own kind of task.
  scope['work'] = () => tasks[name](task as never)
  try {
    if ('batches' in task) unpackAhead(task)
    return {
      result: limited.runInContext(scope, { timeout, displayErrors: false }),
      tookMs: performance.now() - startMs,
    }
  } catch (error) {
    const isLate = Object(error).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT'
    return {
      isLate,
      problem: isLate ? `it takes more than ${timeout} ms` : reasonOf(error),
      tookMs: performance.now() - startMs,
    }
  } finally {
    scope['work'] = undefined
  }
}

function hashOf(...parts: readonly string[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex')
}
