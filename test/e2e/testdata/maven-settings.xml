<!-- Only Central is used. Spark's POMs name other repositories, which Maven would ask first. -->
<settings>
  <mirrors>
    <mirror><id>none</id><mirrorOf>*,!central</mirrorOf><url>file:///nonexistent</url></mirror>
  </mirrors>
</settings>
