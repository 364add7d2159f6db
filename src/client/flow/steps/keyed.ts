/**
 * The steps with state and no window: aggregates, a program's own processors, and delays.
 * Runs on: main thread of clients. Touches: nothing.
 */
import { checkOptions } from '../../check-options.js'
import { checkedTime, checkFunction, ProgramError, stateKey, synchronous, usage } from '../checks.js'
import type { ProcessContext, Processor } from '../flow-types.js'
import { Store } from '../state/store.js'
import { textOfValue, valueOfText } from '../state/stored-value.js'
import { TimedStore } from '../state/timed-store.js'
import type { Step } from '../step.js'

/** Returns the next state. `state` is undefined for the first record. */
export type Fold = (state: unknown, value: unknown, key: string) => unknown

export function foldOf<State, Value>(initial: State, add: (state: State, value: Value, key: string) => State): Fold {
  checkFunction('aggregate()', add)
  // Each key gets its own copy, because `add` may change it.
  const text = textOfValue(initial)
  return (state, value, key) =>
    returned(add((state === undefined ? valueOfText(text) : state) as State, value as Value, key))
}

export function returned(state: unknown): unknown {
  if (state === undefined) throw new Error("aggregate()'s function has returned undefined; return the new state")
  // One record without its field would otherwise spoil a sum for good.
  if (Number.isNaN(state)) throw new Error("aggregate()'s function has returned NaN")
  return synchronous(state)
}

export function aggregateStep(name: string, topic: string, fold: Fold): Step {
  return {
    stores: [{ topic, hasIndex: true }],
    start(host, emit) {
      const store = host.store(topic, Store)
      return [
        (value, given, timestampMs) => {
          const key = stateKey(name, given)
          const state = fold(store.get(key), value, key)
          store.set(key, state)
          emit(state, key, timestampMs)
        },
      ]
    },
  }
}

export function processStep<Value, State, Output>(
  name: string,
  topic: string,
  processor: Processor<Value, State, Output>,
): Step {
  checkOptions('process()', processor, { eachRecord: 1, eachTimer: 1, timers: 1 })
  checkFunction('eachRecord of process()', processor?.eachRecord)
  const { eachRecord, eachTimer, timers: time = 'records' } = processor
  if (time !== 'records' && time !== 'clock') throw usage(`timers is "${String(time)}"`, 'Use records or clock.')
  const timersTopic = `${topic}.timers`
  return {
    stores: [{ topic, hasIndex: true }, ...(eachTimer ? [{ topic: timersTopic, hasIndex: false }] : [])],
    time: eachTimer && time,
    start(host, emit) {
      const store = host.store(topic, Store)
      const timers = eachTimer && host.store(timersTopic, TimedStore)
      let isInCall = false
      const key = (): string => {
        if (isInCall) return context.key
        throw new ProgramError('USAGE', `the context of "${name}" was used after its call`, { remedy: 'Set a timer.' })
      }
      const putTimer = (atMs: number, value: 1 | undefined): void => {
        if (timers !== undefined) return timers.set(`${key()}/${checkedTime("a timer's time", atMs)}`, value)
        throw new ProgramError('USAGE', `step "${name}" uses a timer`, { remedy: 'Give it an eachTimer function.' })
      }
      const context: ProcessContext<State, Output> & { key: string; timestampMs: number } = {
        key: '',
        timestampMs: 0,
        get: () => store.get(key()) as State | undefined,
        set: (state) => store.set(key(), state),
        delete: () => store.set(key(), undefined),
        emit: (value) => emit(value, key(), context.timestampMs),
        setTimer: (atMs) => putTimer(atMs, 1),
        deleteTimer: (atMs) => putTimer(atMs, undefined),
      }
      const call = (act: typeof eachRecord, value: unknown, given: unknown, timestampMs: number): void => {
        context.key = stateKey(name, given)
        context.timestampMs = timestampMs
        isInCall = true
        try {
          synchronous(act(value as Value, context))
        } finally {
          isInCall = false
        }
      }
      const onTimer = (): void => eachTimer?.(context)
      if (timers) host.expire({ store: timers, afterMs: 0, fire: (cell) => call(onTimer, 0, cell.key, cell.timeMs) })
      return [(value, given, timestampMs) => call(eachRecord, value, given, timestampMs)]
    },
  }
}

export function delayStep(topic: string, delayMsOf: (value: never) => number): Step {
  return {
    stores: [{ topic, hasIndex: false }],
    time: 'clock',
    start(host, emit) {
      const store = host.store(topic, TimedStore)
      host.expire({
        store,
        afterMs: 0,
        fire: ({ timeMs }, { key, value }: { key: unknown; value: unknown }) => emit(value, key, timeMs),
      })
      return [
        (value, key, timestampMs) => {
          // An entry's key chooses its secret.
          const owner = host.isEncrypted && typeof key === 'string' ? key : ''
          store.add(owner, timestampMs + delayMsOf(value as never), { key, value })
        },
      ]
    },
  }
}
