/**
 * Mistakes that the histories of streams must find.
 * Runs on: the process that simulates. Touches: prototypes of the product's classes, which it puts back afterwards.
 */
import { HotStream } from '#core/coordinators/streams/hot-stream.js'
import { StreamExpirySweep } from '#core/frontend/streams/stream-expiry-sweep.js'
import type { KeyCommand, StreamReply } from '#core/coordinators/streams/stream-commands.js'
import { StreamMachine } from '#core/coordinators/streams/stream-machine.js'
import type { StreamHeader } from '#core/coordinators/streams/stream-record.js'
import type { Stream } from '#core/coordinators/streams/stream-state.js'
import { StreamHost } from '#workers/shard/stream-host.js'
import { patchGetter } from '../canaries.js'
import { around } from '../sets/set-canaries.js'

function answersAtOnce(kind: string) {
  return around(StreamMachine, 'mustWait', (_machine, real, reply: StreamReply) => {
    return reply.outcome.kind !== kind && real(reply)
  })
}

/** Each puts its mistake in, and returns what takes it out. */
export const streamCanaries: Readonly<Record<string, () => () => void>> = {
  'state-and-data-apart': around(StreamMachine, 'write', (_machine, real, hot: HotStream, next, cause, messages) => {
    if (hot.stream !== undefined) real(hot, hot.stream, cause, messages)
    return real(hot, next, cause)
  }),
  'repeat-answered-early': answersAtOnce('repeated'),
  'head-answered-early': answersAtOnce('found'),
  'close-before-data': around(StreamMachine, 'write', (_machine, real, hot: HotStream, next: Stream, ...rest) => {
    const { stream } = hot
    if (stream && next.state.isClosed) real(hot, { ...stream, state: { ...stream.state, isClosed: true } }, 'data')
    return real(hot, next, ...rest)
  }),
  'fork-counted-twice': around(StreamMachine, 'apply', (machine, real, hot, stream: Stream, command: KeyCommand) => {
    const isRepeat = command.kind === 'countFork' && stream.forks.some(({ forkId }) => forkId === command.fork.forkId)
    if (!isRepeat) return real(hot, stream, command)
    return machine['change'](hot, { ...stream, forks: [...stream.forks, command.fork] }, 'data')
  }),
  'evicted-before-agreed': around(StreamMachine, 'evict', (machine, _real, hot: HotStream) => {
    machine['coldBelow'] ||= machine['log'].highWatermark
    return machine['keys'].delete(hot.key)
  }),
  'leader-keeps-its-memory': () => patchGetter(StreamHost.prototype, 'isCurrent', () => true),
  'fork-is-not-fenced': around(StreamMachine, 'serve', (machine, real, key, command: KeyCommand) => {
    if (command.kind === 'create' && command.grant !== undefined) machine['reserved'].add(command.grant.forkId)
    return real(key, command)
  }),
  'producers-are-not-stored': around(HotStream, 'headerFor', (_hot, real, stream) => {
    const header = real(stream) as StreamHeader
    return header.listsOffset === undefined ? header : { ...header, producers: [] }
  }),
  'renewal-is-not-stored': around(StreamMachine, 'touch', (machine, _real, hot: HotStream, { state }: Stream) => {
    hot.usedMs = machine['context'].nowMs
    return state
  }),
  'live-streams-are-trimmed': around(StreamExpirySweep, 'unlessDead', () => Number.POSITIVE_INFINITY),
}
