/**
 * The release of this code, and the oldest programs that it works with. Tests check that package.json and
 * docs/upgrading.md agree.
 * Runs on: every thread, and browsers. Touches: nothing.
 */
export const releaseVersion = '0.30.1'

/** The oldest broker that the client connects to, and that a broker accepts as a peer. */
export const oldestRelease = '0.26'

/** The feature level of `oldestRelease`. Every running broker knows it, whatever level its cluster has stored. */
export const oldestFeatureLevel = 9

/** The oldest version of the protocol that a broker accepts from a client. */
export const oldestProtocolVersion = 1

/** Returns false for a text that isn't a release number, such as that of the conformance broker. */
export function isBeforeOldestRelease(release: string): boolean {
  const numberOf = (text: string, index: number): number => Number(text.split('.')[index])
  return (numberOf(release, 0) - numberOf(oldestRelease, 0) || numberOf(release, 1) - numberOf(oldestRelease, 1)) < 0
}
