import type { FeatureSettings } from '@ringset/control/config/feature-settings.ts'
import { text } from '@ringset/control/config/schema/fields.ts'

declare module '@ringset/control/config/schema/events-schema.ts' {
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
