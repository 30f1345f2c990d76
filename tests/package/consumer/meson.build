# A user's Meson project that finds the installed package by Meson's CMake method.
project('tenure_consumer', 'cpp', default_options: ['cpp_std=c++20'])
executable('local', 'local.cc', dependencies: dependency('tenure', method: 'cmake', modules: ['tenure::tenure']))
foreach part : ['replica', 'all']
  executable('on_' + part, 'replica.cc', dependencies: dependency('tenure', method: 'cmake', modules: ['tenure::' + part]))
endforeach
