export { EventSource } from 'eventsource'
