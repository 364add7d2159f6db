/**
 * The tabs between connections and transactions.
 * Runs on: browsers. Touches: nothing.
 */
import { address } from '../frame/address.js'
import { seesTopics } from '../frame/session.js'

export const showsTransactions = () => address.value.path[1] === 'transactions'

export function ConnectionTabs() {
  // The roles that may see topics may also see transactions.
  if (!seesTopics.value) return null
  return (
    <nav class="tabs" aria-label="What clients have open">
      <a href="/connections" aria-current={showsTransactions() ? undefined : 'page'}>
        Connections
      </a>
      <a href="/connections/transactions" aria-current={showsTransactions() ? 'page' : undefined}>
        Transactions
      </a>
    </nav>
  )
}
