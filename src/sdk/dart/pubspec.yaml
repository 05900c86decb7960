name: ringset
description: >-
  An offline-first client for ringset, the self-hosted instant-messaging cluster: conversations,
  groups, threads, files and an outbox, stored in SQLite.
version: 5.0.0
topics: [chat, messaging, offline]
platforms:
  android:
  ios:
  linux:
  macos:
  web:
  windows:
environment:
  sdk: ^3.8.0
