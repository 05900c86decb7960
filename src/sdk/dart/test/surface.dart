// Prints the public surface of the package, one line per fact.

import 'dart:io';
import 'dart:mirrors';

// ignore: unused_import
import 'package:ringset/ringset.dart';

String nameOf(DeclarationMirror mirror) => MirrorSystem.getName(mirror.simpleName);

String typeOf(TypeMirror type) {
  if (type is FunctionTypeMirror) {
    final parameters = type.parameters.map((each) => typeOf(each.type));
    return '${typeOf(type.returnType)} Function(${parameters.join(', ')})';
  }
  final arguments = type.typeArguments.map(typeOf);
  return arguments.isEmpty ? nameOf(type) : '${nameOf(type)}<${arguments.join(', ')}>';
}

Iterable<String> describe(DeclarationMirror mirror, String prefix) sync* {
  if (mirror.isPrivate) return;
  final name = '$prefix${nameOf(mirror)}';
  switch (mirror) {
    case ClassMirror(:final declarations, :final superclass):
      yield '$name extends ${typeOf(superclass!)}';
      yield* declarations.values.expand((member) => describe(member, '$name.'));
    case VariableMirror(:final type) || MethodMirror(isGetter: true, returnType: final type):
      yield '$name: ${typeOf(type)}';
    case MethodMirror(:final parameters, :final returnType):
      final positional = parameters.where((each) => !each.isNamed);
      yield '$name(${positional.map((each) => typeOf(each.type)).join(', ')}): ${typeOf(returnType)}';
      for (final each in parameters.where((each) => each.isNamed)) {
        yield '$name takes ${nameOf(each)}: ${typeOf(each.type)}';
      }
  }
}

Iterable<DeclarationMirror> exportsOf(LibraryMirror library) sync* {
  yield* library.declarations.values;
  for (final export in library.libraryDependencies.where((each) => each.isExport)) {
    final shown = export.combinators
        .where((each) => each.isShow)
        .expand((each) => each.identifiers);
    final hidden = export.combinators
        .where((each) => each.isHide)
        .expand((each) => each.identifiers);
    yield* exportsOf(export.targetLibrary!)
        .where((each) => shown.isEmpty || shown.contains(each.simpleName))
        .where((each) => !hidden.contains(each.simpleName));
  }
}

void main() {
  final library = currentMirrorSystem().libraries[Uri.parse('package:ringset/ringset.dart')]!;
  stdout.writeAll(exportsOf(library).expand((each) => describe(each, '')), '\n');
}
