/**
 * What the calls on a topic's keys take and return.
 * Runs on: main thread of clients, browsers. Touches: nothing (types only).
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { CallOptions } from './connection.js'

/** The latest value of a key. */
export interface KeyEntry<Value> {
  readonly value: Value
  /** Pass it as `ifOffset` to write only if the key hasn't changed since. */
  readonly offset: number
  readonly timestampMs: number
}

/** The options of `topic.put` and `topic.delete`. */
export interface PutOptions extends CallOptions {
  /**
   * Write only if the key's current value has this offset or, with null, only if the key has no value. Otherwise the
   * call fails with KEY_CHANGED. Undefined is an error: leave the option out to write in any case.
   */
  readonly ifOffset?: number | null | undefined
}

/** The options of `topic.liveMap`. `signal` cancels the initial load; `close` stops the map. */
export interface LiveMapOptions<Key, Value> extends CallOptions {
  /** Only keys that begin with this. */
  readonly prefix?: string | undefined
  /** Called after each change once the map is loaded. The value of a deleted key is undefined. */
  readonly onChange?: ((key: Key, value: Value | undefined) => void) | undefined
  /** For a record that can't be decoded: `skip` leaves its key out, `fail` (default) ends the map. */
  readonly onDecodeError?: ((error: StreamBusError) => 'skip' | 'fail') | undefined
}

/** A Map that follows a topic. After an absence so long that it has missed changes, it loads the topic again. */
export interface LiveMap<Key, Value> extends ReadonlyMap<Key, Value> {
  /** Resolves when the map or its client is closed. Rejects if the map can no longer follow the topic. */
  readonly closed: Promise<void>
  /** Stops following the topic. The entries stay. */
  close(): Promise<void>
}
