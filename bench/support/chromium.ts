/**
 * Finds and launches the machine's Chromium.
 * Runs on: a test or a benchmark. Touches: a browser process.
 */
import { existsSync } from 'node:fs'
import { type Browser, chromium } from 'playwright-core'

/** The shell comes first: it is the same engine, but doesn't build a window with an address bar for each test. */
const places = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome'].map(
  (name) => `/usr/bin/${name}`,
)

/** STREAMBUS_CHROMIUM, or where packages put it; undefined: there is none. */
export const chromiumPath = process.env['STREAMBUS_CHROMIUM'] ?? places.find((path) => existsSync(path))

export const chromiumFlags = [
  '--no-sandbox',
  '--disable-gpu',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
]

export function launchChromium(): Promise<Browser> {
  return chromium.launch({ executablePath: chromiumPath!, args: chromiumFlags })
}
