/**
 * The APIs of share groups. Clients find them only once every broker has queues.
 * Runs on: Kafka worker. Touches: nothing.
 */
import type { ListenerApi } from '../api.js'
import { shareAcknowledge, shareFetch } from './share-fetch.js'
import { shareGroupDescribe, shareGroupHeartbeat } from './share-members.js'
import { alterShareGroupOffsets, deleteShareGroupOffsets, describeShareGroupOffsets } from './share-offsets.js'

export const shareApis: readonly ListenerApi[] = [
  shareGroupHeartbeat,
  shareGroupDescribe,
  shareFetch,
  shareAcknowledge,
  describeShareGroupOffsets,
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
]
