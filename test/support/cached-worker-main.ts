/**
 * Runs a worker's bundle as the script that cached-workers.ts made of it. Its arguments are the script and the bundle.
 * Runs on: a worker thread of a broker that a test started.
 */
import { followArchiveTime } from './archive-time.js'
import { runCached } from './cached-script.js'

const { createRequire } = process.getBuiltinModule('node:module')
const { pathToFileURL } = process.getBuiltinModule('node:url')

type WorkerScript = (require: NodeJS.Require, url: string, importModule: (url: string) => unknown) => Promise<void>

const [script, bundle] = process.argv.splice(-2)
const url = pathToFileURL(bundle!).href
if (bundle!.endsWith('/archive.js')) followArchiveTime()
// The script's value is the function that cached-workers.ts wrote around the bundle.
const run = runCached(script!, 'worker') as WorkerScript
await run(createRequire(url), url, (other) => import(other))
