# Models of the rules that Tenure adds to published protocols. Each file is a test.
file(GLOB models CONFIGURE_DEPENDS *.pml)
foreach(model IN LISTS models)
  get_filename_component(name ${model} NAME_WE)
  tenure_script_test(models_scripts.${name} COMMAND bash run.sh ${model})
endforeach()
