/**
 * In the single executable: takes the place of workers/shared/raft-module.ts.
 * Runs on: the metadata worker.
 */
import { bytesAsset } from './assets.cjs'

export function loadRaftModule() {
  return new WebAssembly.Module(bytesAsset('workers/raft.wasm'))
}
