/**
 * Asks Linux to free a file's clean pages, if the optional package koffi is there.
 * Runs on: the archive worker. Touches: the page cache, never the file.
 */
import { type LibcFunction, libcFunction } from './libc.js'

const dontNeed = 4
let advise: LibcFunction | null | undefined

export function dropCachedPages(descriptor: number): void {
  if (advise === undefined) advise = libcFunction('int posix_fadvise(int, long, long, int)') ?? null
  advise?.call(descriptor, 0, 0, dontNeed)
}
