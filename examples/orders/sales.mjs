/**
 * The flow: from changes of the table to the revenue of each country, in total and in windows of five seconds.
 */

/** @typedef {{ country: string, cents: number }} Order */

/** @type {(change: { before: Order | null, after: Order | null }) => Order[]} */
const bookingsOf = ({ before, after }) => [before && { ...before, cents: -before.cents }, after].filter(Boolean)

/** @type {(sum: number, booking: Order) => number} */
const add = (sum, booking) => sum + booking.cents

/** @type {(app: import('streambus/flow').FlowBuilder) => void} */
export function addSales(app) {
  const bookings = app
    .from('shop.public.orders')
    .flatMap(bookingsOf)
    .keyBy('country', (booking) => booking.country)
  bookings.aggregate('total', 0, add)
  bookings.window({ size: '5s', grace: '1s' }).aggregate('window', 0, add).to('revenue')
}
