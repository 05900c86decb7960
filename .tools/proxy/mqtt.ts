export { connect, connectAsync } from 'mqtt'
