import { type FeatureSettings, text } from '@ringset/control/config'

declare module '@ringset/control/config' {
  interface FeatureSinkFields {
    table: string
  }
}

export const settings: FeatureSettings = {
  sinkType: {
    name: 'clickhouse',
    about: 'a table for [analysis](../build/analysis.md), at `https://…`',
    schemes: ['https', 'http'],
    fields: {
      table: text('ringset_events', 128, {
        about:
          'For ClickHouse: `TABLE` or `DATABASE.TABLE`. The table is created if it does not exist.',
        tradeOff: 'Each cluster needs its own table.'
      })
    }
  }
}
