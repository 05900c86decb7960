import { refusal } from '@ringset/base'

/** The error codes for MQTT clients. */
export const errors = {
  BAD_TOPIC: refusal(
    595,
    'The MQTT topic or topic filter is not supported.',
    'docs/build/mqtt.md lists the topics. In a name, write `%`, `/`, `+` and `#` as `%25`, `%2F`, `%2B` and `%23`.'
  ),
  TOO_MANY_SUBSCRIPTIONS: refusal(
    596,
    'The MQTT session has too many subscriptions, or their filters are too long.',
    'Use a wildcard, such as `inbox/#`.'
  )
}
