connectors:
  shop:
    connector.class: postgres
    database.url: ${env:DATABASE_URL}
    tables: [public.orders]
  billing:
    connector.class: webhook
    topics: [revenue]
    url: ${env:WEBHOOK_URL}
    secret: ${env:WEBHOOK_SECRET}
