/**
 * The pages and tabs that `frame/later.tsx` loads as one script.
 * Runs on: browsers. Touches: nothing.
 */
export { Access } from './access/access.js'
export { Audit } from './audit/audit.js'
export { BackupsPage } from './backups/backups.js'
export { Connections } from './connections/connections.js'
export { Pipeline } from './pipeline/pipeline.js'
export { Queues } from './queues/queues.js'
export { Schemas } from './schemas/schemas.js'
export { Settings } from './settings/settings.js'
export { About } from './topic/about.js'
export { Chart } from './topic/chart.js'
export { Keys } from './topic/keys.js'
export { Produce } from './topic/produce.js'
