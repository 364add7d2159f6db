/**
 * Cleans up after asynchronous work, whether it failed or not.
 * Runs on: main. Touches: nothing.
 */

export async function followedBy<Result>(work: Promise<Result>, cleanUp: () => unknown): Promise<Result> {
  try {
    return await work
  } finally {
    await cleanUp()
  }
}
