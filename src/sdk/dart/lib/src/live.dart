import 'dart:async';

/// A value that changes. Each listener gets the present value first, and then each later one. All
/// values are immutable.
abstract class Live<T> extends Stream<T> {
  /// The present value.
  T get value;
}

/// The writing side of a [Live]. Applications need it for a fake client in their tests.
final class LiveValue<T> extends Live<T> {
  /// Begins with this value.
  LiveValue(this._value);

  T _value;
  bool _isClosed = false;
  final _listeners = <MultiStreamController<T>>{};

  @override
  T get value => _value;

  set value(T value) {
    if (_isClosed || value == _value) return;
    _value = value;
    for (final listener in _listeners) {
      listener.add(value);
    }
  }

  @override
  bool get isBroadcast => true;

  @override
  StreamSubscription<T> listen(
    void Function(T)? onData, {
    Function? onError,
    void Function()? onDone,
    bool? cancelOnError,
  }) => Stream<T>.multi((listener) {
    listener.add(_value);
    if (_isClosed) return unawaited(listener.close());
    _listeners.add(listener);
    listener.onCancel = () => _listeners.remove(listener);
  }).listen(onData, onError: onError, onDone: onDone, cancelOnError: cancelOnError);

  /// Ends the streams of all listeners. The last value stays.
  void close() {
    _isClosed = true;
    for (final listener in _listeners.toList()) {
      unawaited(listener.close());
    }
  }
}
