/**
 * The packages that this tree makes, and where their declarations come from.
 */
/**
 * @typedef {{ source: string, types: string, subpath?: string }} Entry a source file and its declarations
 * @typedef {{ name: string, folder: string, entries: Entry[] }} Package `folder` is what npm packs
 */

/** Both packages have these entries beside their main one, whose types they import. */
export const subpaths = ['flow', 'schemas']

/** @type {(folder: string) => Entry[]} */
const subpathEntries = (folder) =>
  subpaths.map((subpath) => ({ source: `src/client/${subpath}/index.ts`, types: `${folder}/${subpath}.d.ts`, subpath }))

/** @type {Package[]} */
export const packages = [
  {
    name: 'streambus',
    folder: '.',
    entries: [{ source: 'src/index.ts', types: 'dist/index.d.ts' }, ...subpathEntries('dist')],
  },
  {
    name: 'streambus-client',
    folder: 'packages/streambus-client',
    // One file serves both entries: they offer the same.
    entries: [
      { source: 'src/client/index.ts', types: 'packages/streambus-client/dist/index.d.ts' },
      { source: 'src/client/browser.ts', types: 'packages/streambus-client/dist/index.d.ts' },
      ...subpathEntries('packages/streambus-client/dist'),
    ],
  },
]
