connectors:
  shop:
    connector.class: postgres
    database.url: ${env:DATABASE_URL}
    tables: [public.orders]
