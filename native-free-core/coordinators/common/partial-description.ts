/**
 * DescribeGroup for a principal that may see only some topics. The coordinator leaves out the others while it writes
 * the document, so that a front end never has to parse megabytes of JSON.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
import { grant } from './grant.js'
import { struct, text } from './shapes.js'

/** Outside the range of client message numbers. The response is the same as DescribeGroup's. */
export const partialDescriptionApi = 0x1_0001

/** `visible` has the topics that the principal may see. */
export const partialDescriptionRequest = struct({ group: text, visible: grant })
