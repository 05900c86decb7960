import { type ErrorCodeEntry, refusal } from '../error-code-entry.ts'

/** Errors of MQTT clients. */
export const mqttErrors = {
  BAD_TOPIC: refusal(
    595,
    'The MQTT topic or topic filter is not one of those that ringset has.',
    'docs/build/mqtt.md lists the topics. In a name, write `%`, `/`, `+` and `#` as `%25`, `%2F`, `%2B` and `%23`.'
  ),
  TOO_MANY_SUBSCRIPTIONS: refusal(
    596,
    'The MQTT session has too many subscriptions, or their filters are too long.',
    'Use a wildcard, such as `inbox/#`.'
  ),
  TOO_MANY_MQTT_SESSIONS: refusal(
    597,
    'The user has too many persistent MQTT sessions.',
    'Give each device a fixed client identifier. To delete a session, connect with its identifier and a clean session.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
