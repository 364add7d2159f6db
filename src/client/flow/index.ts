/**
 * The entry points `streambus/flow` and `streambus-client/flow`.
 * Runs on: main thread of clients. Touches: nothing.
 */
export { Flow, flow } from './flow.js'
export { FlowBuilder } from './flow-builder.js'
export { type FlowSessions, FlowStream, type FlowTable, type FlowWindows } from './flow-stream.js'
export type * from './flow-types.js'
export { storedCodecs } from './state/stored-codecs.js'
export { FlowTest, testFlow, type TestRecord } from './test-flow.js'
