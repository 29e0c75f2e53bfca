// Stands in for a class of a further test jar. The tests pass its value to the controller, and Servers ignores it.
package org.apache.kafka.controller;

public class ControllerRequestContextUtil {
  public static final ControllerRequestContext ANONYMOUS_CONTEXT = null;
}
