/**
 * Loads the product for the commands and brokers that tests start by the hundred: one script, with cached code.
 * Runs on: a child process of a test.
 */
import { programFile, runCached } from './cached-script.js'
import { cacheWorkers } from './cached-workers.js'
import type * as Product from './product.js'

const { createRequire } = process.getBuiltinModule('node:module')
const { pathToFileURL } = process.getBuiltinModule('node:url')

type ProductScript = (module: { exports: Partial<typeof Product> }, require: NodeJS.Require, url: string) => void

/** Processes of one `kind` run much the same functions, and share a cache. */
export function loadProduct(kind: string): typeof Product.load {
  return productLoader(kind)()
}

/** Each call of the returned function loads the product's modules again, so that none keeps its state. */
export function productLoader(kind: string): () => typeof Product.load {
  cacheWorkers()
  const file = programFile('product.cjs')
  const url = pathToFileURL(file).href
  // The script's value is the function that tools/build.mjs wrote around the bundle.
  const run = runCached(file, kind) as ProductScript
  return () => {
    const module: Parameters<ProductScript>[0] = { exports: {} }
    run(module, createRequire(url), url)
    return module.exports.load!
  }
}

/** Runs the command line with the arguments of this process. */
export async function runCommandLine(): Promise<void> {
  const args = process.argv.slice(2)
  const { main } = await loadProduct(args.find((arg) => /^[a-z]{1,20}$/.test(arg)) ?? 'help').cli()
  await main(args)
}
