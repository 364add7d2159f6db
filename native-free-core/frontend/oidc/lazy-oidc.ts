/**
 * Follows the setting `oidcIssuers`, and loads the code for it once it has a value.
 * Runs on: front-end threads. Touches: the log.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { IdentityProvider } from '../auth/identity-provider.js'
import type { Principal } from '../auth/principal.js'
import type { OidcHost, OidcPlatform } from './oidc-platform.js'
import type { Issuer, OidcProvider } from './oidc-provider.js'

export interface LazyOidcOptions extends Omit<OidcHost, 'platform'> {
  /** Its value changes while the broker runs. */
  readonly config: { readonly oidcIssuers: string }
  loadPlatform(): Promise<OidcPlatform>
  /** Reviews the open connections. */
  onChange(): void
}

export class LazyOidc implements IdentityProvider {
  private readonly options: LazyOidcOptions
  private loaded: OidcProvider | undefined
  private loading: Promise<void> | undefined
  private text = ''

  constructor(options: LazyOidcOptions) {
    this.options = options
    this.tick()
  }

  get issuers(): readonly Issuer[] {
    return this.loaded?.issuers ?? []
  }

  /** Call it about once a second, and when the configuration has changed. */
  tick(): void {
    const text = this.options.config.oidcIssuers
    if (text === this.text) return this.loaded?.tick() === true ? this.options.onChange() : undefined
    this.text = text
    if (this.loaded === undefined) return void (this.loading ??= this.load())
    this.loaded.configure(text)
    this.options.onChange()
  }

  /** Never rejects. */
  private async load(): Promise<void> {
    const { loop, log } = this.options
    try {
      const { OidcProvider } = await import('./oidc-provider.js')
      this.loaded = new OidcProvider({ loop, log, platform: await this.options.loadPlatform() })
      this.loaded.configure(this.text)
    } catch (error) {
      log.warn(`OIDC can't be loaded: ${String(error)}`)
    }
    this.loading = undefined
  }

  prepare(token: string, address: string): Promise<void> | undefined {
    return this.loading?.then(() => this.prepare(token, address)) ?? this.loaded?.prepare(token, address)
  }

  judges(token: string): boolean {
    return this.loaded?.judges(token) ?? false
  }

  owns(principal: Principal): boolean {
    return this.loaded?.owns(principal) ?? false
  }

  authenticate(token: string): Principal {
    return this.loaded!.authenticate(token)
  }

  again(principal: Principal): Principal | undefined {
    return this.loaded!.again(principal)
  }

  hasExpired(principal: Principal): boolean {
    return this.loaded!.hasExpired(principal)
  }

  whyEnded(principal: Principal): StreamBusError {
    return this.loaded!.whyEnded(principal)
  }
}
