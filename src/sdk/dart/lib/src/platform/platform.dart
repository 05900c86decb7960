// What differs between the Dart VM and browsers. Both files declare the same names.
export 'native.dart' if (dart.library.js_interop) 'web.dart';
