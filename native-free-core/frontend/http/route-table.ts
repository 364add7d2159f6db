/**
 * Every route of the HTTP API, in the order of the reference page.
 * Runs on: front-end threads. Touches: nothing.
 */
import type { Route } from './route.js'
import { aboutRoutes } from './routes/about.js'
import { accessRoutes } from './routes/access.js'
import { clusterRoutes } from './routes/cluster.js'
import { groupRoutes } from './routes/groups.js'
import { keyRoutes } from './routes/keys.js'
import { queueRoutes } from './routes/queues.js'
import { recordRoutes } from './routes/records.js'
import { streamRoutes } from './routes/streams.js'
import { topicRoutes } from './routes/topics.js'
import { userRoutes } from './routes/users.js'
import { registryRoutes } from './routes/registry.js'

export const routeTable: readonly Route[] = [
  ...recordRoutes,
  ...streamRoutes,
  ...keyRoutes,
  ...queueRoutes,
  ...topicRoutes,
  ...groupRoutes,
  ...registryRoutes,
  ...userRoutes,
  ...accessRoutes,
  ...clusterRoutes,
  ...aboutRoutes(() => routeTable),
]
