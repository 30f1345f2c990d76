<doxygenlayout version="1.0">
  <navindex>
    <tab type="mainpage" visible="no"/>
    <tab type="user" url="../docs/index.html" title="The manual"/>
    <tab type="classlist" title="Classes" intro="The classes of the public headers:"/>
    <tab type="namespacemembers" title="Functions and constants"/>
    <tab type="filelist" title="Headers" intro="The public headers:"/>
  </navindex>
</doxygenlayout>
