/// The wall clock of the device, in milliseconds since 1970. The tests of this package replace it.
int Function() wallMs = () => DateTime.now().millisecondsSinceEpoch;
